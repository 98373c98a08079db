using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>One figure of one case, of today's code and of a release, over the same rounds.</summary>
internal sealed record ReleaseLine(string Case, string Figure, Spread Today, Spread Released, bool Disturbed)
{
    /// <summary>Fewer show no spread.</summary>
    public const int RoundsMin = 3;

    public bool LowerIsBetter => Figure != Etcd.Figure.PerSecond;

    /// <summary>Of the medians: today's over the release's.</summary>
    public double Ratio => Today.Median / Released.Median;

    /// <summary>
    /// Today's median is behind the release's by more than the release's own rounds differ. Today's spread does not count, or code that has become
    /// erratic would pass more easily. Null if there are too few rounds to say.
    /// </summary>
    public bool? IsWorse => Math.Min(Today.Values.Count, Released.Values.Count) < RoundsMin
        ? null
        : (LowerIsBetter ? Today.Median - Released.Median : Released.Median - Today.Median) > Released.Max - Released.Min;

    /// <summary>Those that were measured on both sides.</summary>
    public static IEnumerable<ReleaseLine> Of(Results results, Build release) =>
        from line in Catalog.ReleaseLines
        let released = release.Label(line.Case)
        let now = results.OfRounds(line.Case, line.Figure)
        let then = results.OfRounds(released, line.Figure)
        where now is not null && then is not null && then.Median != 0
        select new ReleaseLine(line.Case, line.Figure, now, then, results.IsDisturbed(line.Case, released));
}
