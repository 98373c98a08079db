namespace DEngine.Bench.Etcd;

/// <summary>One measurement of a case. A round has several of a failover or a start, and one of any other case.</summary>
/// <param name="Case">One of <see cref="Catalog.Names"/>, for a release with its <see cref="Systems.Build.Label"/>.</param>
/// <param name="Figures">By the names in <see cref="Figure"/>.</param>
/// <param name="OthersShare">The share of the machine that went to other processes meanwhile, 0 to 1.</param>
internal sealed record Sample(string Case, IReadOnlyDictionary<string, double> Figures, double OthersShare)
{
    public const double OthersShareMax = 0.1;

    /// <summary>From 1; 0 is the warm-up, of which only the failures count.</summary>
    public int Round { get; init; }

    public long Failed { get; init; }

    /// <summary>Why one of the failed requests failed.</summary>
    public string? Error { get; init; }

    /// <summary>The node that got the load did not lead afterwards.</summary>
    public bool LeaderChanged { get; init; }

    public bool Disturbed => OthersShare > OthersShareMax || LeaderChanged;

    /// <summary>This sample, with the mean of a figure of the samples that it is compared with, and with their failures and disturbances.</summary>
    public Sample Beside(string figure, string name, params Sample[] others) => With(name, others.Average(other => other.Figures.GetValueOrDefault(figure))) with
    {
        OthersShare = Math.Max(OthersShare, others.Max(other => other.OthersShare)),
        Failed = Failed + others.Sum(other => other.Failed),
        Error = Error ?? others.Select(other => other.Error).FirstOrDefault(error => error is not null),
    };

    public Sample With(string figure, double value) => this with { Figures = new Dictionary<string, double>(Figures) { [figure] = value } };
}

/// <summary>The names of the figures in results.json.</summary>
internal static class Figure
{
    public const string PerSecond = "per_second", MeanMs = "mean_ms", P50Ms = "p50_ms", P99Ms = "p99_ms";
    public const string PerSecondWithout = "per_second_without", P99MsWithout = "p99_ms_without", GoneMs = "gone_ms";
    public const string NodesCpuUs = "nodes_cpu_us", GeneratorCpuUs = "generator_cpu_us";
    public const string SyncMs = "sync_ms", RoundTripMs = "round_trip_ms", LimitMs = "limit_ms";
    public const string FirstWriteMs = "first_write_ms", ResidentMb = "resident_mb", CorePercent = "core_percent";
    public const string BytesPerKey = "bytes_per_key";
}
