namespace DEngine.Analyzers.Determinism;

/// <summary>How likely a piece of code is to make replicas diverge. When two risks combine, the greater one applies.</summary>
internal enum Risk
{
    None,

    /// <summary>The risk depends on data or installations that the compiler cannot see. It is reported as a suggestion.</summary>
    Possible,

    /// <summary>The risk is reported as a warning.</summary>
    Likely,
}

/// <summary>
/// A hazard, which is a cause of replica divergence, found at one operation. The subject is the text that names the offending code at the start
/// of the diagnostic's message.
/// </summary>
internal sealed class Finding(Hazard hazard, string subject, Risk risk)
{
    public Hazard Hazard => hazard;

    public string Subject => subject;

    public Risk Risk => risk;

    public static Finding? Of(Hazard hazard, string subject, Risk risk = Risk.Likely) => risk == Risk.None ? null : new Finding(hazard, subject, risk);
}
