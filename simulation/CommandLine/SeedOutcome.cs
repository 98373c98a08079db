using DEngine.Simulation.Contents;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Shrinking;

namespace DEngine.Simulation.CommandLine;

/// <summary>What a sweep keeps of one seed's run. It is also a line of the <see cref="SweepJournal"/>, from which the totals are restored.</summary>
internal sealed record SeedOutcome(ulong Seed)
{
    /// <summary>The verdict, or null if the run ended without one.</summary>
    public RunVerdict? Verdict { get; init; }

    /// <summary>How the run failed, or null if it did not fail.</summary>
    public SeedFailure? Failure { get; init; }

    /// <summary>The wall-clock time that the run took.</summary>
    public TimeSpan Duration { get; init; }

    public TimeSpan SimulatedTime { get; init; }

    public long Events { get; init; }

    public long Operations { get; init; }

    public long Faults { get; init; }

    public ulong Fingerprint { get; init; }

    public bool NeededOperator { get; init; }

    public bool IsWithinModel { get; init; }

    public Exemption[]? Exemptions { get; init; }

    /// <summary>The nonzero counts of the run, or null if the sweep does not collect them.</summary>
    public Dictionary<Quantity, long>? Contents { get; init; }

    public static SeedOutcome Of(RunResult run, bool withContents) => new(run.Seed)
    {
        Verdict = run.Verdict,
        Failure = run.IsFailure ? new SeedFailure(FailureKind.Of(run), run.ToString()) : null,
        SimulatedTime = run.SimulatedTime,
        Events = run.Events,
        Operations = run.Operations,
        Faults = run.Faults,
        Fingerprint = run.Fingerprint,
        NeededOperator = run.NeededOperator,
        IsWithinModel = run.IsWithinModel,
        Exemptions = [.. run.Exemptions],
        Contents = withContents
            ? Enum.GetValues<Quantity>().Where(each => run.Contents[each] != 0).ToDictionary(each => each, each => run.Contents[each])
            : null,
    };

    /// <summary>Creates the outcome of a run that ended without a verdict. Its text has the same form as that of any other failure.</summary>
    public static SeedOutcome Aborted(ulong seed, string tag, string reason) =>
        new(seed) { Failure = new SeedFailure($"Aborted {tag}", $"seed {seed}: ABORTED\n  {tag} {reason}") };
}

/// <summary>Describes how a seed failed.</summary>
/// <param name="Cause">A key that is equal for seeds that failed in the same way.</param>
/// <param name="Text">The result line, followed by a line with the reason.</param>
internal sealed record SeedFailure(string Cause, string Text);
