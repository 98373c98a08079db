using System.Text.Json.Serialization;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd;

/// <summary>One measurement of a case: a turn of load, a start, a failover.</summary>
/// <param name="Case">One of <see cref="Catalog.Names"/>, for another build than today's with its <see cref="Systems.Build.Label"/>.</param>
/// <param name="Figures">By the names in <see cref="Figure"/>.</param>
/// <param name="OthersShare">The share of the machine that went to other processes meanwhile, 0 to 1.</param>
internal sealed record Sample(string Case, IReadOnlyDictionary<string, double> Figures, double OthersShare)
{
    public const double OthersShareMax = 0.1;

    /// <summary>The case of load with which it took turns; etcd's puts, for example, take turns with several. Null for a case without turns of load.</summary>
    public string? Contest { get; init; }

    /// <summary>From 1; 0 is the warm-up, of which only the failures count.</summary>
    public int Round { get; init; }

    public long Failed { get; init; }

    /// <summary>Why one of the failed requests failed.</summary>
    public string? Error { get; init; }

    /// <summary>The node that got the load did not lead after the last turn.</summary>
    public bool LeaderChanged { get; init; }

    /// <summary>From <see cref="LatencyCounts.Take"/>.</summary>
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

    /// <summary>The leader's loop and its collector bound the rate on a machine with cores to spare.</summary>
    public const string LoopUs = "loop_us", PauseUs = "pause_us", PerLoopSecond = "per_loop_second";

    public const string SyncMs = "sync_ms", RoundTripMs = "round_trip_ms", LimitMs = "limit_ms";
    public const string FirstWriteMs = "first_write_ms", ResidentMb = "resident_mb", CorePercent = "core_percent";
    public const string BytesPerKey = "bytes_per_key";

    public static bool IsRate(string figure) => figure is PerSecond or PerCpuSecond or PerLoopSecond;

    /// <summary>The figure of several samples together. Each must have it.</summary>
    public static double Of(IEnumerable<Sample> samples, string figure) => figure switch
    {
        _ when IsRate(figure) => Turns.RateOf(samples.Select(sample => sample.Figures[figure])),
        P50Ms or P99Ms when samples.First().Latencies is not null => LatencyCounts.PercentileMs(samples.Select(sample => sample.Latencies!), figure == P50Ms ? 50 : 99),
        _ => samples.Average(sample => sample.Figures[figure]),
    };
}
