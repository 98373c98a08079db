using System.Diagnostics;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>One figure of one case, compared between a build and the reference build.</summary>
internal sealed record ComparedLine(string Case, string Figure, SampleComparison Comparison, bool Disturbed);

/// <summary>The samples of a run, and the results that are derived from them.</summary>
internal sealed class Results(EtcdOptions options, MachineInfo machine)
{
    /// <summary>
    /// The allowed increase of the paced puts' median, in milliseconds. Paced puts may wait for other puts to share their round, so their median is checked by
    /// its absolute increase instead of its ratio.
    /// </summary>
    private const double PacedMedianRiseMsMax = 0.5;

    private const double NoiseMax = 0.15;

    private readonly List<Sample> _samples = [];
    private readonly long _begun = Stopwatch.GetTimestamp();

    public EtcdOptions Options => options;

    public MachineInfo Machine => machine;

    public DateTimeOffset Started { get; } = DateTimeOffset.UtcNow;

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_begun);

    /// <summary>The samples of the measured rounds, and the warm-up samples in which a request failed.</summary>
    public IReadOnlyList<Sample> Samples => _samples;

    public long Failed => _samples.Sum(sample => sample.Failed);

    public bool Disturbed => Series.Any(IsDisturbed);

    /// <summary>The current build's regression-checked figures, compared with the release. The list is empty if there is no release.</summary>
    public IReadOnlyList<ComparedLine> ComparedWithRelease => options.Builds.Release is null ? [] : CompareWithReference(options.Builds.Today);

    private IEnumerable<Sample> Measured => _samples.Where(sample => sample.Round > 0);

    private IEnumerable<IGrouping<(string? Contest, string Case), Sample>> Series => Measured.GroupBy(sample => (sample.Contest, sample.Case));

    public void Announce(string step) => TerminalReport.WriteProgress(this, step);

    public void Add(params IEnumerable<Sample> samples) => _samples.AddRange(samples.Where(sample => sample.Round > 0 || sample.Failed > 0));

    /// <summary>
    /// Returns a figure of a case. A contest measures one case in alternation with those that it is compared with, so a case can be measured in
    /// several. The figure comes from the case's own contest if it had one, and otherwise from the first contest in which it took part.
    /// </summary>
    public Estimate? Of(string name, string figure, Build? build = null, string? contest = null)
    {
        string label = LabelOf(name, build);
        contest ??= Measured.Where(sample => sample.Case == label).OrderBy(sample => sample.Contest != name).FirstOrDefault()?.Contest;
        return Estimate.Of([.. Rounds(contest, figure, label).Select(round => round.ToArray())],
            rounds => Figure.Of(rounds.SelectMany(round => round), figure));
    }

    /// <summary>Returns the value of a ratio, or null if its two sides have no round in common.</summary>
    public Estimate? Of(Ratio ratio, Build? build = null)
    {
        string? contest = ContestOf(ratio.Ours);
        return ratio.Theirs is null
            ? Of(ratio.Ours, ratio.Figure, build)
            : Paired(
                Rounds(contest, ratio.Figure, LabelOf(ratio.Ours, build)), ratio.Figure,
                Rounds(contest, ratio.TheirFigure, LabelOf(ratio.Theirs, build)), ratio.TheirFigure,
                (ours, theirs) => ratio.IsInverted ? theirs / ours : ours / theirs);
    }

    /// <summary>
    /// Returns a build's figure divided by the reference's. Both clusters of the reference are used, unless the build is itself the second of them.
    /// </summary>
    public Estimate? OverReference(string name, string figure, Build build) => WithReference(name, figure, build, (ours, theirs) => ours / theirs);

    public Estimate? MinusReference(string name, string figure, Build build) => WithReference(name, figure, build, (ours, theirs) => ours - theirs);

    public IReadOnlyList<ComparedLine> CompareWithReference(Build build) =>
    [
        .. from line in Catalog.RegressionChecked
           let comparison = Compare(line.Case, line.Figure, build)
           where comparison is not null
           select new ComparedLine(line.Case, line.Figure, comparison, IsDisturbed(line.Case)),
    ];

    /// <summary>Compares a build's figure with the reference's. Returns null if the figure was not measured on both sides.</summary>
    public SampleComparison? Compare(string name, string figure, Build build)
    {
        if (OverReference(name, figure, build) is not { } ratio) return null;
        Build reference = options.Builds.Reference;
        var comparison = new SampleComparison(ratio, OverReference(name, figure, reference.Twin()), LowerIsBetter: !Figure.IsRate(figure));
        if ((name, figure) is ("native-paced", Figure.P50Ms)) return comparison with { Tolerance = ShareOf(PacedMedianRiseMsMax) };
        return AcceptedCosts.Since(reference.Name, name, figure) is > 0 and var cost
            ? comparison with { Tolerance = comparison.Tolerance + ShareOf(cost) }
            : comparison;

        double ShareOf(double amount) => amount / Of(name, figure, reference)!.Value;
    }

    public bool IsDisturbed(Ratio ratio) => IsDisturbed(ratio.Ours) || (ratio.Theirs is not null && ContestOf(ratio.Ours) is null && IsDisturbed(ratio.Theirs));

    /// <summary>Returns whether other processes used too much of the machine while any of the systems in this case was measured.</summary>
    public bool IsDisturbed(string name) => Series
        .Where(series => series.Key.Contest is { } contest ? contest == name : options.Builds.All.Any(build => build.Label(name) == series.Key.Case))
        .Any(IsDisturbed);

    /// <summary>Returns statements about how far the figures can be trusted.</summary>
    public IEnumerable<(string Text, bool IsWarning)> Conclusions()
    {
        foreach (Build build in options.Builds.Others)
        {
            IReadOnlyList<ComparedLine> lines = CompareWithReference(build);
            string reference = options.Builds.Reference.Name;
            string[] worse = [.. lines.Where(line => line.Comparison.IsWorse is true).Select(line => $"{line.Case} ({line.Figure})")];
            int conclusive = lines.Count(line => line.Comparison.IsWorse is not null);
            yield return conclusive == 0
                ? ($"The build \"{build.Name}\" is not compared with {reference}, because that needs {SampleComparison.RoundsMin} rounds.", true)
                : worse.Length == 0 ? ($"The build \"{build.Name}\" is no worse than {reference} in any of {conclusive} rows.", false)
                : ($"The build \"{build.Name}\" is worse than {reference} in {worse.Length} of {conclusive} rows: {string.Join(", ", worse)}.", true);
            string[] noisy = [.. lines.Where(line => line.Comparison.Noise > NoiseMax).Select(line => $"{line.Case} ({line.Figure})")];
            if (noisy.Length > 0)
                yield return ($"Noise of over {100 * NoiseMax:0}% could hide a regression in {string.Join(", ", noisy)}. More rounds would lower it.", true);
        }

        if (Failed == 0) yield return ("No request failed.", false);
        foreach (IGrouping<string, Sample> failures in _samples.Where(sample => sample.Failed > 0).GroupBy(sample => sample.Case))
            yield return ($"{failures.Sum(sample => sample.Failed):N0} requests failed in {failures.Key}. One of them: {failures.First().Error}", true);

        double[] shares = [.. Series.Select(series => series.Average(sample => sample.OthersShare))];
        int crowded = shares.Count(share => share > Sample.OthersShareMax);
        string others = $"Other processes used {100 * shares.Average():0}% of the machine on average, and {100 * shares.Max():0}% during one cluster's case.";
        yield return crowded == 0 ? (others, false) : ($"{crowded} of {shares.Length} measurements were disturbed; their ratios are marked *. {others}", true);

        foreach (string name in Measured.Where(sample => sample.LeaderChanged).Select(sample => sample.Case).Distinct())
            yield return ($"The leader changed during {name}; its ratios are marked *.", true);
        if (machine.FileSystem is "tmpfs" or "ramfs")
            yield return ("The data was in memory, where a sync is free. Specify a directory on a disk with --data.", true);
    }

    /// <summary>
    /// Returns whether a series was disturbed. It uses the mean, because the operating system counts idle time in steps of 10 ms, which is too coarse for one
    /// turn.
    /// </summary>
    private static bool IsDisturbed(IEnumerable<Sample> series) =>
        series.Average(sample => sample.OthersShare) > Sample.OthersShareMax || series.Any(sample => sample.LeaderChanged);

    private static string? ContestOf(string name) => Catalog.Loads.Any(load => load.Name == name) ? name : null;

    private static string LabelOf(string name, Build? build) => build is not null && Catalog.IsOurs(name) ? build.Label(name) : name;

    private static Estimate? Paired(
        ILookup<int, Sample> ours, string ourFigure, ILookup<int, Sample> theirs, string theirFigure, Func<double, double, double> combine) =>
        Estimate.Of(
            [.. ours.Select(round => round.Key).Where(theirs.Contains)],
            rounds =>
                combine(Figure.Of(rounds.SelectMany(round => ours[round]), ourFigure), Figure.Of(rounds.SelectMany(round => theirs[round]), theirFigure)));

    private Estimate? WithReference(string name, string figure, Build build, Func<double, double, double> combine)
    {
        Build reference = options.Builds.Reference;
        string[] labels = build.IsTwin ? [reference.Label(name)] : [reference.Label(name), reference.Twin().Label(name)];
        return Paired(Rounds(ContestOf(name), figure, build.Label(name)), figure, Rounds(ContestOf(name), figure, labels), figure, combine);
    }

    private ILookup<int, Sample> Rounds(string? contest, string figure, params string[] labels) =>
        Measured.Where(sample => sample.Contest == contest && labels.Contains(sample.Case) && sample.Figures.ContainsKey(figure))
            .ToLookup(sample => sample.Round);
}
