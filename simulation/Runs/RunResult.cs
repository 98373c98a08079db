using System.Globalization;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Exemptions;

namespace DEngine.Simulation.Runs;

/// <summary>Specifies the outcome of a simulated run.</summary>
public enum RunVerdict
{
    /// <summary>Every check passed.</summary>
    Passed,

    /// <summary>A safety guarantee was violated, or the code under test threw an unexpected exception.</summary>
    Violation,

    /// <summary>The cluster made no progress, although a quorum was running and the faults had ended.</summary>
    Stuck,

    /// <summary>
    /// The faults exceeded what the cluster tolerates, for example by corrupting the disks of a majority, and the cluster behaved as documented. This is not a
    /// failure.
    /// </summary>
    Unrecoverable,
}

/// <summary>Represents the result of a simulated run.</summary>
/// <param name="Seed">The seed of the run. The seed and the code determine every other value in the result.</param>
/// <param name="Verdict">The outcome of the run.</param>
/// <param name="Reason">A description of why the run did not pass. It is empty if the run passed.</param>
/// <param name="TraceHash">A hash of everything that happened in the run. Identical runs have the same hash.</param>
/// <param name="SimulatedTime">The time that passed in the simulation, unaffected by faults of the nodes' clocks.</param>
/// <param name="Events">The number of simulation events that were processed.</param>
/// <param name="Operations">The number of client operations that ended, with any outcome.</param>
/// <param name="Faults">The number of injected faults, such as crashes, data losses, partitions, pauses, and dropped or duplicated messages.</param>
/// <param name="History">The history of client operations.</param>
public sealed record RunResult(
    ulong Seed,
    RunVerdict Verdict,
    string Reason,
    ulong TraceHash,
    TimeSpan SimulatedTime,
    long Events,
    long Operations,
    long Faults,
    HistoryRecorder History)
{
    /// <summary>
    /// Gets a value indicating whether the cluster continued only because the simulated operator allowed it to give up log entries that may have been
    /// committed. That is necessary when a majority of the voters have lost data that they had acknowledged.
    /// </summary>
    public bool NeededOperator { get; init; }

    /// <summary>Whether the plan kept the faults within the fault model, so that the cluster had to recover.</summary>
    internal bool IsWithinModel { get; init; }

    internal IReadOnlyCollection<Exemption> Exemptions { get; init; } = [];

    /// <summary>The exception that caused a violation, or null if a checker found the violation directly.</summary>
    internal Exception? Cause { get; init; }

    internal RunCoverage Contents { get; init; } = new();

    /// <summary>
    /// Gets a value indicating whether the run found a bug, which means that the verdict is <see cref="RunVerdict.Violation"/> or
    /// <see cref="RunVerdict.Stuck"/>.
    /// </summary>
    public bool IsFailure => Verdict is RunVerdict.Violation or RunVerdict.Stuck;

    /// <summary>
    /// Gets the tag of the check that failed, such as <c>MODEL</c> (your own checks of the results) or <c>LIN</c> (linearizability). It is the first word of
    /// <see cref="Reason"/>, and is empty if the run passed.
    /// </summary>
    public string Tag => Reason.Split(' ')[0];

    /// <summary>
    /// Gets a hash of <see cref="Seed"/> and <see cref="TraceHash"/>. To check that a set of seeds behaved identically twice, in any order, compare the sums of
    /// their fingerprints.
    /// </summary>
    public ulong Fingerprint
    {
        get
        {
            var hash = new World.TraceHash();
            hash.Add(Seed);
            hash.Add(TraceHash);
            hash.Add(0);
            return hash.Value;
        }
    }

    /// <summary>Gets a one-line summary of the run: the simulated time, the numbers of events, client operations and faults, and the trace hash.</summary>
    public string Summary => string.Create(
        CultureInfo.InvariantCulture,
        $"{SimulatedTime.TotalSeconds:F3} s simulated, {Events} events, {Operations} client operations, {Faults} faults injected, trace hash {TraceHash:x16}");

    /// <summary>Returns the verdict and, if the run did not pass, the simulated time at which it ended and the reason.</summary>
    public string Describe()
    {
        string verdict = Verdict switch
        {
            RunVerdict.Passed => "passed",
            RunVerdict.Violation => "VIOLATION",
            RunVerdict.Stuck => "STUCK",
            RunVerdict.Unrecoverable => "unrecoverable by design",
            _ => throw new InvalidOperationException($"unknown verdict {Verdict}"),
        };
        return Reason.Length == 0
            ? verdict
            : string.Create(CultureInfo.InvariantCulture, $"{verdict} at {SimulatedTime.TotalSeconds:F6} s: {Reason}");
    }

    /// <summary>
    /// Returns the result line that <c>dengine-sim run</c> prints, followed by the reason if the run did not pass. The text is the same on every machine.
    /// </summary>
    public override string ToString()
    {
        string verdict = IsFailure ? Verdict.ToString().ToUpperInvariant() : Verdict.ToString().ToLowerInvariant();
        return $"seed {Seed}: {verdict}, {Summary}{(Reason.Length == 0 ? "" : $"\n  {Describe()}")}";
    }
}
