namespace DEngine.Simulation.Runs;

/// <summary>How a run has ended.</summary>
/// <param name="Verdict">The result of the run.</param>
/// <param name="Reason">The reason for the result, unless the run passed.</param>
internal readonly record struct Ending(RunVerdict Verdict, string Reason)
{
    public static Ending Passed => new(RunVerdict.Passed, "");

    /// <summary>Returns a stuck result with the given reason, or a passed result if the reason is empty.</summary>
    public static Ending StuckIf(string reason) => reason.Length == 0 ? Passed : new Ending(RunVerdict.Stuck, reason);
}
