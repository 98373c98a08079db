using System.Diagnostics;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>The samples of a run, shown as they arrive, and what follows from them.</summary>
internal sealed class Results(EtcdOptions options, MachineInfo machine)
{
    private readonly List<Sample> _samples = [];
    private readonly long _begun = Stopwatch.GetTimestamp();

    public EtcdOptions Options => options;

    public MachineInfo Machine => machine;

    public DateTimeOffset Started { get; } = DateTimeOffset.UtcNow;

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_begun);

    /// <summary>Those of the rounds, and those of the warm-up in which a request failed.</summary>
    public IReadOnlyList<Sample> Samples => _samples;

    public long Failed => _samples.Sum(sample => sample.Failed);

    public bool Disturbed => Measured.Any(sample => sample.Disturbed);

    /// <summary>Empty without a release.</summary>
    public IReadOnlyList<ReleaseLine> BesideRelease => options.Release is null ? [] : [.. ReleaseLine.Of(this, options.Release)];

    private IEnumerable<Sample> Measured => _samples.Where(sample => sample.Round > 0);

    public void Announce(string step) => Terminal.WriteProgress(this, step);

    /// <summary>The samples of one case in one round.</summary>
    public void Add(params IReadOnlyList<Sample> samples)
    {
        if (samples is [{ Round: 0, Failed: 0 }]) return;
        _samples.AddRange(samples);
        Terminal.WriteProgress(this, samples);
    }

    public Spread? Of(string name, string figure) => Of(Measured, name, figure);

    public double? InRound(string name, string figure, int round) => Of(Measured.Where(sample => sample.Round == round), name, figure)?.Median;

    /// <summary>One value for each round that has the figure.</summary>
    public Spread? OfRounds(string name, string figure) =>
        Spread.Of([.. Enumerable.Range(1, options.Rounds).Select(round => InRound(name, figure, round)).OfType<double>()]);

    /// <summary>One value for each round in which both sides were measured; null if there was no such round.</summary>
    public Spread? Of(Ratio ratio) => Spread.Of(
    [
        .. from round in Enumerable.Range(1, options.Rounds)
           let ours = InRound(ratio.Ours, ratio.Figure, round)
           let theirs = ratio.Theirs is null ? 1 : InRound(ratio.Theirs, ratio.TheirFigure, round)
           let value = ratio.IsInverted ? theirs / ours : ours / theirs
           where value.HasValue && double.IsFinite(value.Value)
           select value.GetValueOrDefault(),
    ]);

    public bool IsDisturbed(Ratio ratio) => IsDisturbed(ratio.Ours, ratio.Theirs);

    public bool IsDisturbed(string ours, string? theirs) => Measured.Any(sample => sample.Disturbed && (sample.Case == ours || sample.Case == theirs));

    /// <summary>Sentences about how far the figures can be trusted.</summary>
    public IEnumerable<(string Text, bool IsWarning)> Verdicts()
    {
        if (options.Release?.Version is { } release)
        {
            string[] worse = [.. BesideRelease.Where(line => line.IsWorse is true).Select(line => $"{line.Case} ({line.Figure})")];
            int judged = BesideRelease.Count(line => line.IsWorse is not null);
            yield return judged == 0 ? ($"Nothing is judged against {release}: that takes {ReleaseLine.RoundsMin} rounds.", true)
                : worse.Length == 0 ? ($"Today's code is no worse than {release} in each of {judged} lines.", false)
                : ($"Today's code is worse than {release} in {worse.Length} of {judged} lines: {string.Join(", ", worse)}.", true);
        }

        if (Failed == 0) yield return ("No request failed.", false);
        foreach (IGrouping<string, Sample> failures in _samples.Where(sample => sample.Failed > 0).GroupBy(sample => sample.Case))
            yield return ($"{failures.Sum(sample => sample.Failed):N0} requests failed in {failures.Key}. One of them: {failures.First().Error}", true);

        int crowded = Measured.Count(sample => sample.OthersShare > Sample.OthersShareMax);
        Spread others = Spread.Of([.. Measured.Select(sample => 100 * sample.OthersShare)])!;
        string share = $"Other processes took {others.Median:0}% of the machine in the median, and {others.Max:0}% at most.";
        yield return crowded == 0
            ? (share, false)
            : ($"{crowded} of {others.Values.Count} measurements were disturbed; their ratios are marked *. {share}", true);

        foreach (Sample sample in Measured.Where(sample => sample.LeaderChanged))
            yield return ($"The leader changed during {sample.Case} in round {sample.Round}; its ratios are marked *.", true);
        if (machine.FileSystem is "tmpfs" or "ramfs")
            yield return ("The data was in memory, where a sync is free. Name a directory on a disk with --data.", true);
    }

    private static Spread? Of(IEnumerable<Sample> samples, string name, string figure) =>
        Spread.Of([.. samples.Where(sample => sample.Case == name && sample.Figures.ContainsKey(figure)).Select(sample => sample.Figures[figure])]);
}
