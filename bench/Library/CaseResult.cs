using DEngine.Bench.Library.Nodes;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Library;

/// <summary>The results of one case. The systems are measured alternately, and each short measurement is a turn.</summary>
/// <param name="Case">The load.</param>
/// <param name="Rounds">For each round, the turn of each system.</param>
/// <param name="IsDisturbed">Whether other processes used a noticeable share of the machine.</param>
internal sealed record CaseResult(LibraryCase Case, IReadOnlyList<Dictionary<LibrarySystem, TurnResult>> Rounds, bool IsDisturbed)
{
    /// <summary>The functions that compute a figure from all turns of a system: commands per second, p50 and p99 in ms, and CPU per command in µs.</summary>
    public static IReadOnlyList<Func<IEnumerable<TurnResult>, double>> Figures { get; } =
    [
        Rate,
        turns => LatencyCounts.PercentileMs(turns.Select(turn => turn.Latencies), 50),
        turns => LatencyCounts.PercentileMs(turns.Select(turn => turn.Latencies), 99),
        turns => 1e6 * turns.Sum(turn => turn.CpuSeconds) / turns.Sum(turn => turn.Commands),
    ];

    /// <summary>The case's name in a Markdown table.</summary>
    public string Title => IsDisturbed ? $"{Case.Title}\\*" : Case.Title;

    public IEnumerable<LibrarySystem> Systems => Rounds[0].Keys.Order();

    /// <summary>The current build's rate compared with the release's, or null unless both ran.</summary>
    public SampleComparison? Comparison => Ratio(Rate, LibrarySystem.Today, LibrarySystem.Release) is { } ratio
        ? new SampleComparison(ratio, Ratio(Rate, LibrarySystem.Twin, LibrarySystem.Release), LowerIsBetter: false)
        : null;

    public double ValueOf(Func<IEnumerable<TurnResult>, double> figure, LibrarySystem system) => figure(Rounds.Select(round => round[system]));

    /// <summary>Returns a system's figure divided by the reference's, or null unless both ran.</summary>
    public Estimate? Ratio(Func<IEnumerable<TurnResult>, double> figure, LibrarySystem system, LibrarySystem reference) =>
        Systems.Contains(system) && Systems.Contains(reference)
            ? Estimate.Of(Rounds, some => figure(some.Select(round => round[system])) / figure(some.Select(round => round[reference])))
            : null;

    private static double Rate(IEnumerable<TurnResult> turns) => turns.Sum(turn => turn.Commands) / turns.Sum(turn => turn.Seconds);
}
