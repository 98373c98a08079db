using System.Text.Json.Serialization;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd;

/// <summary>One measurement of a case: a turn of load, a start, a failover.</summary>
/// <param name="Case">
/// One of <see cref="Catalog.Names"/>. For any build except the current one, the name includes its <see cref="Systems.Build.Label"/>.
/// </param>
/// <param name="Figures">The measured values, keyed by the names in <see cref="Figure"/>.</param>
/// <param name="OthersShare">The share of the machine that went to other processes meanwhile, 0 to 1.</param>
internal sealed record Sample(string Case, IReadOnlyDictionary<string, double> Figures, double OthersShare)
{
    public const double OthersShareMax = 0.1;

    /// <summary>
    /// The load case with which this sample alternated, or null for a case without turns of load. For example, etcd's puts alternate with several cases.
    /// </summary>
    public string? Contest { get; init; }

    /// <summary>The one-based round. Round 0 is the warm-up, of which only the failures count.</summary>
    public int Round { get; init; }

    public long Failed { get; init; }

    /// <summary>Why one of the failed requests failed.</summary>
    public string? Error { get; init; }

    /// <summary>Whether the node that received the load was no longer the leader after the last turn.</summary>
    public bool LeaderChanged { get; init; }

    /// <summary>The latencies, as returned by <see cref="LatencyCounts.Take"/>.</summary>
    [JsonIgnore]
    public int[]? Latencies { get; init; }

    public Sample With(string figure, double value) => this with { Figures = new Dictionary<string, double>(Figures) { [figure] = value } };
}

/// <summary>The names of the figures in results.json.</summary>
internal static class Figure
{
    public const string PerSecond = "per_second", PerCpuSecond = "per_cpu_second", MeanMs = "mean_ms", P50Ms = "p50_ms", P99Ms = "p99_ms";
    public const string P99MsWithout = "p99_ms_without", GoneMs = "gone_ms";
    public const string NodesCpuUs = "nodes_cpu_us", GeneratorCpuUs = "generator_cpu_us";

    /// <summary>On a machine with spare cores, the leader's event loop and its garbage collector limit the throughput.</summary>
    public const string LoopUs = "loop_us", PauseUs = "pause_us", PerLoopSecond = "per_loop_second";

    public const string SyncMs = "sync_ms", RoundTripMs = "round_trip_ms", LimitMs = "limit_ms";
    public const string FirstWriteMs = "first_write_ms", ResidentMb = "resident_mb", CorePercent = "core_percent";
    public const string BytesPerKey = "bytes_per_key";

    public static bool IsRate(string figure) => figure is PerSecond or PerCpuSecond or PerLoopSecond;

    /// <summary>Returns the combined figure of several samples. Every sample must have that figure.</summary>
    public static double Of(IEnumerable<Sample> samples, string figure) => figure switch
    {
        _ when IsRate(figure) => Turns.RateOf(samples.Select(sample => sample.Figures[figure])),
        P50Ms or P99Ms when samples.First().Latencies is not null =>
            LatencyCounts.PercentileMs(samples.Select(sample => sample.Latencies!), figure == P50Ms ? 50 : 99),
        _ => samples.Average(sample => sample.Figures[figure]),
    };
}
