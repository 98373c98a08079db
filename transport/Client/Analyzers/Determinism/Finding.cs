namespace DEngine.Analyzers.Determinism;

/// <summary>How likely a piece of code makes replicas differ. The greater of two risks counts.</summary>
internal enum Risk
{
    None,

    /// <summary>It depends on data or on installations that the compiler does not see. This gives a suggestion.</summary>
    Possible,

    /// <summary>This gives a warning.</summary>
    Likely,
}

/// <summary>A hazard at one operation. The subject names the offending code in the message.</summary>
internal sealed class Finding(Hazard hazard, string subject, Risk risk)
{
    public Hazard Hazard => hazard;

    public string Subject => subject;

    public Risk Risk => risk;

    public static Finding? Of(Hazard hazard, string subject, Risk risk = Risk.Likely) => risk == Risk.None ? null : new Finding(hazard, subject, risk);
}
