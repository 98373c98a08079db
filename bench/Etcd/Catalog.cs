namespace DEngine.Bench.Etcd;

/// <summary>The ratio of a DEngine figure to the same figure of another case, measured in the same rounds.</summary>
/// <param name="Key">The ratio's name in ratios.json, or null if it is only displayed.</param>
/// <param name="Label">The display name.</param>
/// <param name="Ours">DEngine's case.</param>
/// <param name="Theirs">The case to compare with, or null to report the figure itself.</param>
/// <param name="Figure">What is compared.</param>
internal sealed record Ratio(string? Key, string Label, string Ours, string? Theirs, string Figure = Figure.PerSecond)
{
    public string TheirFigure { get; init; } = Figure;

    /// <summary>Whether the ratio is the other case's figure divided by DEngine's.</summary>
    public bool IsInverted { get; init; }

    public bool IsAgainstEtcd => !Catalog.IsEtcds(Ours) && Theirs is not null && Catalog.IsEtcds(Theirs);

    public bool LowerIsBetter => !Etcd.Figure.IsRate(Figure) && !IsInverted;
}

/// <summary>Lists the cases of the comparison with etcd, and the ratios that are computed from their results.</summary>
internal static class Catalog
{
    public const string Machine = "machine", Expiry = "native-expiry", GrowthSmall = "growth-100k", GrowthLarge = "growth-1m";

    /// <summary>The workloads that users of etcd's API run in addition to small puts, with TLS. The same client generates the load for both systems.</summary>
    private static readonly (string Label, LoadCase Load)[] Workloads =
    [
        ("puts, gRPC, 1,000 callers", new(Api.GrpcTls, LoadOperation.Crowd, 1000)),
        ("events to 1,000 watchers on ten streams", new(Api.GrpcTls, LoadOperation.FanOut, 10)),
        ("lease renewals at the leader", new(Api.GrpcTls, LoadOperation.Renew, 50)),
        ("lease renewals at a follower", new(Api.GrpcTls, LoadOperation.Renew, 50) { IsAtFollower = true }),
        ("opening and closing a watch", new(Api.GrpcTls, LoadOperation.Subscribe, 10)),
        ("paged list of 20,000 values of 4 KB", new(Api.GrpcTls, LoadOperation.List, 1, ValueBytes: 4096)),
        ("Kubernetes update of 4 KB, watched", new(Api.GrpcTls, LoadOperation.Update, 50, ValueBytes: 4096)),
        ("gets of 10 KB", new(Api.GrpcTls, LoadOperation.Get, 50, Keys: 500, ValueBytes: 10_000)),
        ("gets of 256 KB", new(Api.GrpcTls, LoadOperation.Get, 4, Keys: 20, ValueBytes: 256_000)),
        ("a page among a million keys", new(Api.GrpcTls, LoadOperation.Seek, 1, Keys: 1_000_000, ValueBytes: 100)),
    ];

    /// <summary>The load cases, in execution order. Puts by 100 callers come first on each cluster, because they give the JIT the most profile data.</summary>
    public static IReadOnlyList<LoadCase> Loads { get; } =
    [
        .. Puts(Api.MemFirst),
        .. Puts(Api.DiskFirst), .. Reads(Api.DiskFirst),
        .. Enum.GetValues<LoadOperation>().Select(operation => new LoadCase(Api.DiskFirst, operation, 1)).Where(load => load.IsLocal),
        .. Served(Api.Native), new(Api.Native, LoadOperation.Page, 100),
        new(Api.Http, LoadOperation.Put, 100), new(Api.Http, LoadOperation.Read, 100),
        new(Api.Grpc, LoadOperation.Put, 100), new(Api.Grpc, LoadOperation.Read, 100),
        new(Api.NativeTls, LoadOperation.Put, 100),
        new(Api.Native, LoadOperation.Put, 100, Keys: 100_000), new(Api.Native, LoadOperation.Put, 100, Keys: 1_000_000),
        .. Workloads.Select(workload => workload.Load), new(Api.Service, LoadOperation.Order, 100),
        .. Served(Api.Etcd), new(Api.EtcdTls, LoadOperation.Put, 100), .. Workloads.Select(workload => AtEtcd(workload.Load)),
        new(Api.DotNext, LoadOperation.Put, 100), new(Api.DotNext, LoadOperation.Put, 1),
    ];

    /// <summary>The cases without load. Each exists for etcd and for DEngine.</summary>
    public static IReadOnlyList<string> Lifecycles { get; } = ["failover", "start-1", "start-3", "rest", "cold", "command"];

    public static IReadOnlyList<string> Names { get; } =
    [
        .. Loads.Select(load => load.Name), Machine, Expiry,
        .. from what in Lifecycles from product in (string[])["etcd", "dengine"] select $"{product}-{what}",
    ];

    public static IReadOnlyList<Ratio> Ratios { get; } =
    [
        new("embedded_memfirst_100_vs_etcd", "puts, embedded MemFirst, 100 callers", "memfirst-put-100", "etcd-put-100"),
        new(null, "puts, embedded MemFirst, 1,000 callers", "memfirst-put-1000", "etcd-put-1000"),
        new(null, "puts, embedded MemFirst, 1 caller", "memfirst-put-1", "etcd-put-1"),
        new("embedded_diskfirst_100_vs_etcd", "puts, embedded DiskFirst, 100 callers", "diskfirst-put-100", "etcd-put-100"),
        new("embedded_diskfirst_1000_vs_etcd", "puts, embedded DiskFirst, 1,000 callers", "diskfirst-put-1000", "etcd-put-1000"),
        new(null, "puts, embedded DiskFirst, 1 caller", "diskfirst-put-1", "etcd-put-1"),
        new("embedded_diskfirst_100_vs_dotnext", "puts, embedded DiskFirst relative to dotNext, 100 callers", "diskfirst-put-100", "dotnext-put-100"),
        new("embedded_diskfirst_1_vs_dotnext", "puts, embedded DiskFirst relative to dotNext, 1 caller", "diskfirst-put-1", "dotnext-put-1"),
        new("native_diskfirst_100_vs_etcd", "puts, native client, 100 callers", "native-put-100", "etcd-put-100"),
        new("native_diskfirst_1000_vs_etcd", "puts, native client, 1,000 callers", "native-put-1000", "etcd-put-1000"),
        new("single_writer_vs_etcd", "puts, native client, 1 caller", "native-put-1", "etcd-put-1"),
        new("http_100_vs_etcd", "puts, HTTP, 100 callers", "http-put-100", "etcd-put-100"),
        new("grpc_100_vs_etcd", "puts, gRPC, 100 callers", "grpc-put-100", "etcd-put-100"),
        .. Workloads.Select(
            workload => new Ratio($"{workload.Load.Name.Replace('-', '_')}_vs_etcd", workload.Label, workload.Load.Name, AtEtcd(workload.Load).Name)),
        new("fanout_p50_etcd_vs_grpc", "median latency from put to event at those watchers, etcd / DEngine", "grpc-tls-fanout", "etcd-tls-fanout", Figure.P50Ms)
        {
            IsInverted = true,
        },
        new("orders_per_loop_second", "a service's five-item orders per second of the leader's loop time", "service-order", null, Figure.PerLoopSecond),
        new("tls_100_vs_etcd_tls", "puts with TLS, DEngine with authentication, 100 callers", "native-tls-put-100", "etcd-tls-put-100"),
        new("tls_login_vs_plain", "puts with TLS and authentication, relative to neither", "native-tls-put-100", "native-put-100"),
        new("linearizable_read_100_vs_etcd", "linearizable reads, embedded, 100 callers", "diskfirst-read-100", "etcd-read-100"),
        new("linearizable_read_1_vs_etcd", "linearizable reads, embedded, 1 caller", "diskfirst-read-1", "etcd-read-1"),
        new(null, "linearizable reads, native client, 100 callers", "native-read-100", "etcd-read-100"),
        new(null, "linearizable reads, native client, 1 caller", "native-read-1", "etcd-read-1"),
        new(null, "linearizable reads, HTTP, 100 callers", "http-read-100", "etcd-read-100"),
        new("grpc_read_100_vs_etcd", "linearizable reads, gRPC, 100 callers", "grpc-read-100", "etcd-read-100"),
        new("cpu_per_write_etcd_vs_native", "CPU time per put, etcd / DEngine", "native-put-100", "etcd-put-100", Figure.NodesCpuUs) { IsInverted = true },
        new("cpu_half_load_etcd_vs_native", "CPU at 4,000 puts per second, etcd / DEngine", "native-paced", "etcd-paced", Figure.NodesCpuUs)
        {
            IsInverted = true,
        },
        new("p99_half_load_etcd_vs_native", "p99 at 4,000 puts per second, etcd / DEngine", "native-paced", "etcd-paced", Figure.P99Ms) { IsInverted = true },
        new("txn_100_vs_etcd", "transactions, native client, 100 callers", "native-txn-100", "etcd-txn-100"),
        new("event_p50_etcd_vs_native", "put to event, median, etcd / DEngine", "native-event", "etcd-event", Figure.P50Ms) { IsInverted = true },
        new("event_p99_etcd_vs_native", "put to event, p99, etcd / DEngine", "native-event", "etcd-event", Figure.P99Ms) { IsInverted = true },
        new("idle_watches_vs_none", "puts with 10,000 idle watches, relative to none", "native-watches", "native-put-100"),
        new("etcd_idle_watches_vs_none", "the same ratio for etcd", "etcd-watches", "etcd-put-100"),
        new("open_page_vs_none", "puts with the live page open, relative to closed", "native-page", "native-put-100"),
        new("expiry_p99_vs_none", "p99 while 100,000 keys expire, relative to no expiry", Expiry, Expiry, Figure.P99Ms) { TheirFigure = Figure.P99MsWithout },
        new("failover_time_vs_etcd", "failover time", "dengine-failover", "etcd-failover", Figure.FirstWriteMs),
        new("start_time_vs_etcd", "startup to first write, one node", "dengine-start-1", "etcd-start-1", Figure.FirstWriteMs),
        new(null, "startup to first write, three nodes", "dengine-start-3", "etcd-start-3", Figure.FirstWriteMs),
        new("memory_at_rest_vs_etcd", "idle memory usage", "dengine-rest", "etcd-rest", Figure.ResidentMb),
        new("cpu_at_rest_vs_etcd", "idle CPU usage", "dengine-rest", "etcd-rest", Figure.CorePercent),
        new("cold_cpu_vs_etcd", "CPU of a new cluster for its first requests", "dengine-cold", "etcd-cold", Figure.NodesCpuUs),
        new("command_time_vs_etcdctl", "one run of dengine get, relative to etcdctl get", "dengine-command", "etcd-command", Figure.P50Ms),
        new("single_writer_latency_vs_limit", "one embedded put, relative to a sync and a round trip", "diskfirst-put-1", Machine, Figure.MeanMs)
        {
            TheirFigure = Figure.LimitMs,
        },
        new("puts_1m_keys_vs_100k", "puts with 1,000,000 keys, relative to 100,000", GrowthLarge, GrowthSmall),
        new("bytes_per_key", "resident bytes per key, excluding its data", GrowthLarge, null, Figure.BytesPerKey),
        new("local_read_vs_dictionary", "local reads, relative to a plain dictionary", "local-eventual", "local-dictionary"),
        new("local_read_per_second", "local reads per second", "local-eventual", null),
    ];

    /// <summary>The results that must not be worse than the reference build's: every DEngine figure that a ratio uses, and a few more.</summary>
    public static IReadOnlyList<(string Case, string Figure)> RegressionChecked { get; } =
    [
        .. Ratios.Select(ratio => (Case: ratio.Ours, ratio.Figure)).Where(line => IsOurs(line.Case) && line.Figure != Figure.MeanMs)
            .Union([("local-lease", Figure.PerSecond), ("local-hot", Figure.PerSecond), ("service-order", Figure.PerSecond)])
            .Union([("memfirst-put-100", Figure.P99Ms), ("native-paced", Figure.P50Ms)]),
    ];

    /// <summary>The cases that the filter "quick" selects: puts and reads through every API.</summary>
    private static string[] Quick =>
    [
        "native-put-1", "native-put-100", "native-read-1", "native-read-100", "http-put-100", "http-read-100", "grpc-put-100", "grpc-read-100",
        "diskfirst-put-1", "diskfirst-put-100", "diskfirst-read-1", "diskfirst-read-100", "memfirst-put-100", "local-eventual",
    ];

    /// <summary>The cases that the filter "check" selects: DEngine's cases that have a key in ratios.json or are quick, except the slowest ones.</summary>
    private static IEnumerable<string> Check => Ratios.Where(ratio => ratio.Key is not null).Select(ratio => ratio.Ours).Union(Quick)
        .Where(name => IsOurs(name) && name is not (GrowthLarge or Expiry or "native-page" or "grpc-tls-seek"));

    private static IEnumerable<string> WorkloadNames => Workloads.Select(workload => workload.Load.Name).Append("service-order");

    public static bool IsEtcds(string name) => name.StartsWith("etcd", StringComparison.Ordinal);

    /// <summary>Returns whether a case is one of DEngine's, which is measured separately for each build.</summary>
    public static bool IsOurs(string name) => !IsEtcds(name) && !name.StartsWith("dotnext", StringComparison.Ordinal) && name != Machine;

    /// <summary>
    /// Selects, for each filter, the case with that name, or else the cases whose names contain all its words. "put-100" does not select put-1000.
    /// </summary>
    /// <exception cref="ArgumentException">A filter selects nothing.</exception>
    public static IReadOnlySet<string> Select(IEnumerable<string> filters)
    {
        var selected = new HashSet<string>();
        foreach (string filter in filters.SelectMany(
            filter => filter switch { "quick" => Quick, "check" => Check, "workloads" => WorkloadNames, _ => [filter] }))
        {
            string[] matches = Names.Contains(filter) ? [filter] : [.. Names.Where(name => filter.Split('-').All(name.Split('-').Contains))];
            if (matches.Length == 0) throw new ArgumentException($"No case matches \"{filter}\". The cases are {string.Join(", ", Names)}.");
            selected.UnionWith(matches);
        }

        // The case that measures the machine's own minimum latency runs only in alternation with the case that it is compared with, so select that
        // too.
        if (selected.Contains(Machine)) selected.UnionWith(Ratios.Where(ratio => ratio.Theirs == Machine).Select(ratio => ratio.Ours));
        return selected;
    }

    private static LoadCase AtEtcd(LoadCase workload) => workload with { Api = Api.EtcdTls };

    private static LoadCase[] Puts(Api api) => [new(api, LoadOperation.Put, 100), new(api, LoadOperation.Put, 1000), new(api, LoadOperation.Put, 1)];

    private static LoadCase[] Served(Api api) =>
    [
        .. Puts(api), new(api, LoadOperation.Paced, 100), .. Reads(api), new(api, LoadOperation.Txn, 100),
        new(api, LoadOperation.Event, 1), new(api, LoadOperation.Watches, 100),
    ];

    private static LoadCase[] Reads(Api api) => [new(api, LoadOperation.Read, 100), new(api, LoadOperation.Read, 1)];
}
