using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Directories;
using DEngine.Engine;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Logging;

namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>Translates the supported flags to a node's options. It changes nothing on disk, and adds any errors to those of the arguments.</summary>
internal sealed partial class EtcdSettings
{
    private static readonly string[] TlsFiles = ["cert-file", "key-file", "trusted-ca-file"];

    /// <summary>The feature gates whose features are always enabled here, as they are for the flags that etcd previously had for them.</summary>
    private static readonly string[] AlwaysOnGates = ["InitialCorruptCheck", "CompactHashCheck", "LeaseCheckpoint", "LeaseCheckpointPersist"];

    private readonly EtcdArguments _given;

    public EtcdSettings(EtcdArguments given)
    {
        _given = given;
        ClientUrls = ReadUrls("listen-client-urls", byDefault: "http://localhost:2379");
        MonitoringUrls = ReadUrls("listen-metrics-urls");
        if (MonitoringUrls.Any(url => url.HasTls))
            given.Report("listen-metrics-urls", "URLs without TLS. To get metrics over TLS, use one of the URLs in --listen-client-urls");
        ReadMember();
        ReadTls();
        ReadTlsVersion();
        CheckFeatureGates();
        ReadLimits();
        ReadHistory();
        foreach (string name in (string[])["enable-grpc-gateway", "strict-reconfig-check"])
        {
            if (given[name] == "false") given.Report(name, "true, because it cannot be disabled");
        }

        string? level = given.IsOn("debug") ? "debug" : given["log-level"];
        if (!LogLevelName.TryParse(level is "dpanic" or "panic" or "fatal" ? "error" : level, out LogLevel parsed))
            given.Report("log-level", "debug, info, warn, error, panic or fatal");
        Level = parsed;
        if (given["log-outputs"] is not (null or "default" or "stderr" or "stdout"))
            given.Report("log-outputs", "default, stderr or stdout. To log to a file, redirect the output");
    }

    public DEngineOptions Options { get; } = new();

    public IReadOnlyList<EtcdUrl> ClientUrls { get; }

    public IReadOnlyList<EtcdUrl> MonitoringUrls { get; }

    public LogLevel Level { get; }

    public bool LogsToStandardOutput => _given["log-outputs"] == "stdout";

    /// <summary>Returns the flag for an options property that can be validated only by trying it, or null if there is no such flag.</summary>
    public static string? FlagOf(string property) => property switch
    {
        "Cluster.DbRootDir" => "data-dir",
        "Cluster.AllowedHosts" => "host-whitelist",
        "Tls.ServerCertificatePath" or "Tls.EnableTls" => "cert-file",
        "Tls.ServerPrivateKeyPath" => "key-file",
        "Tls.CertificateAuthorityRootPath" => "trusted-ca-file",
        _ => null,
    };

    /// <summary>Parses a Go duration, such as 5s or 1h30m, to milliseconds. Returns null if the text is not a duration.</summary>
    private static double? MillisecondsOf(string text) => GoDuration().Match(text) is { Success: true } match
        ? match.Groups["count"].Captures.Zip(match.Groups["unit"].Captures, (count, unit) =>
            double.Parse(count.Value, CultureInfo.InvariantCulture) * unit.Value switch { "h" => 3_600_000, "m" => 60_000, "s" => 1000, _ => 1 }).Sum()
        : null;

    [GeneratedRegex(@"^(?:(?<count>[0-9]{1,12}(?:\.[0-9]+)?)(?<unit>ms|s|m|h))+\z")]
    private static partial Regex GoDuration();

    /// <summary>
    /// Reads the member's settings. Its address has port 0, so that no address is recorded in the Raft log, because the next startup may use different
    /// URLs.
    /// </summary>
    private void ReadMember()
    {
        string host = ClientUrls.FirstOrDefault(url => !url.IsUnix)?.WrittenHost switch { null or "0.0.0.0" or "[::]" => "127.0.0.1", var named => named };
        Options.Cluster = new ClusterOptions
        {
            NodeId = 1,
            ListenAddress = $"{host}:0",
            InitialCluster = [new ClusterMember { Id = 1, Address = $"{host}:0" }],
            AdvertiseAddress = ReadUrls("advertise-client-urls").FirstOrDefault(url => url is { IsUnix: false, Port: > 0 })?.Address,
            DbRootDir = Path.GetFullPath(_given["data-dir"] ?? $"{_given["name"] ?? "default"}.etcd"),

            // An http URL explicitly asks for a port without TLS.
            Insecure = !ClientUrls.Any(url => url.HasTls),
            AllowedHosts = _given["host-whitelist"],
        };
        if (_given.IsOn("unsafe-no-fsync")) Options.Persistence.Strategy = PersistenceStrategy.MemFirst;

        // A member with several URLs is listed once for each.
        if (_given["initial-cluster"]?.Split(',').Select(member => member.Split('=')[0].Trim()).Distinct().Count() > 1)
            _given.Report("initial-cluster", "one member. For a multi-member cluster, use 'dengine start' (docs/operating/operations.md)");
        CheckDirectory();
    }

    /// <summary>
    /// Checks the data directory. A directory with etcd's data is rejected even if it also has this node's data, because either may be newer.
    /// </summary>
    private void CheckDirectory()
    {
        string directory = Options.Cluster.DbRootDir, etcdDirectory = Path.Combine(directory, "member");
        if (Directory.Exists(Path.Combine(directory, "snap")) && Directory.Exists(Path.Combine(directory, "wal"))) etcdDirectory = directory;
        string? state = _given["initial-cluster-state"];
        if (Directory.Exists(etcdDirectory))
        {
            _given.Report(
                $"{ScreenText.Quote(etcdDirectory)} contains data written by etcd, which DEngine cannot read. Nothing has been changed. "
                + "To keep that data, start etcd on it, run "
                + "'dengine import --from-etcd ENDPOINT FILE' and 'dengine snapshot restore FILE --data-dir NEW/1', and specify --data-dir NEW. "
                + "To start with an empty store, specify another directory");
        }
        else if (ForeignData.IsDataDirectory(directory))
        {
            _given.Report("data-dir", $"the parent directory of {ScreenText.Quote(directory)}, because the member stores its files in DIRECTORY/1");
        }
        else if (ForeignData.FindOtherNodeIn(directory, Options.Cluster.NodeId) is { } other)
        {
            _given.Report($"{ScreenText.Quote(other)} contains the data of a cluster node, which only 'dengine start' can run. Nothing has been changed. "
                + "To start with an empty store, specify another directory");
        }
        else if (state is not (null or "new" or "existing"))
        {
            _given.Report("initial-cluster-state", "new or existing");
        }
        else if (state == "existing" && !ForeignData.IsDataDirectory(EngineStorage.DirectoryOf(Options)))
        {
            _given.Report("initial-cluster-state", $"new, because {ScreenText.Quote(directory)} has no data and a single member cannot join a cluster. "
                + "To join one, use 'dengine start'");
        }
    }

    /// <summary>
    /// Reads the TLS flags. Only mutual TLS is supported, because anything less would accept different clients than etcd does: a node always needs a CA, and
    /// treats the name in each certificate from that CA as a user.
    /// </summary>
    private void ReadTls()
    {
        string[] missing = [.. TlsFiles.Where(name => _given[name] is null), .. _given.IsOn("client-cert-auth") ? [] : (string[])["client-cert-auth"]];
        if (missing.Length > TlsFiles.Length && !ClientUrls.Any(url => url.HasTls)) return;
        if (missing.Length > 0)
        {
            _given.Report($"the TLS configuration is missing {string.Join(", ", missing.Select(name => $"--{name}"))}: "
                + "when DEngine runs as etcd, it supports only mutual TLS. "
                + "For TLS without client certificates, use 'dengine start' (docs/operating/security.md)");
        }

        if (ClientUrls.FirstOrDefault(url => !url.HasTls) is { } clear)
        {
            _given.Report($"{_given.SourceOf("listen-client-urls")}: {clear} would be open without TLS. Use only https or unixs URLs; "
                + "to serve health checks without TLS, use --listen-metrics-urls");
        }

        Options.Tls = new TlsOptions
        {
            EnableTls = true,
            EnableMtls = true,
            ServerCertificatePath = _given["cert-file"],
            ServerPrivateKeyPath = _given["key-file"],
            CertificateAuthorityRootPath = _given["trusted-ca-file"],
        };
    }

    private void ReadTlsVersion()
    {
        if (_given["tls-min-version"] == "TLS1.3") Options.Tls.MinVersion = TlsVersion.Tls13;
        else if (_given["tls-min-version"] is not (null or "TLS1.2")) _given.Report("tls-min-version", "TLS1.2 or TLS1.3");
    }

    private void CheckFeatureGates()
    {
        string[] gates = _given["feature-gates"]?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
        if (!gates.All(
            gate => gate.Split('=', StringSplitOptions.TrimEntries) is [var name, var value] && AlwaysOnGates.Contains(name) && bool.TryParse(value, out _)))
            _given.Report("feature-gates", $"NAME=true for {string.Join(", ", AlwaysOnGates)}. etcd's other feature gates are not supported, so remove them");
    }

    private void ReadLimits()
    {
        // In etcd, a negative quota means no quota.
        if (ReadNumber("quota-backend-bytes", long.MinValue, long.MaxValue) is { } quota) Options.Store.MaxBytes = Math.Clamp(quota, 0, 1L << 50);
        if (ReadNumber("max-request-bytes", 1, 16 << 20) is { } bytes) Options.Limits.MaxValueBytes = (int)bytes;
        if (ReadNumber("max-txn-ops", 1, LimitsOptions.TxnOpsCeiling) is { } operations)
            Options.Limits.MaxTxnOps = Math.Max(Options.Limits.MaxTxnOps, (int)operations);
        if (ReadNumber("auth-token-ttl", 1, 2_592_000) is { } seconds) Options.Auth.TokenTtlSecs = (int)seconds;
        if (_given["watch-progress-notify-interval"] is not { } text || text is "0" or "0s") return;
        if (MillisecondsOf(text) is { } interval) Options.Watch.HeartbeatIntervalMs = (int)Math.Clamp(interval, 100, 3_600_000);
        else _given.Report("watch-progress-notify-interval", "a duration, such as 5s");
    }

    /// <summary>Reads the compaction flags. By default, etcd does not compact by age.</summary>
    private void ReadHistory()
    {
        const string Retention = "auto-compaction-retention";
        Options.Store.KeepMinutes = 0;
        switch (_given["auto-compaction-mode"])
        {
            case "revision":
                Options.Store.KeepRevisions = ReadNumber(Retention, 0, 1_000_000_000) ?? 0;
                Options.Store.KeepRevisionsInterval = TimeSpan.FromMinutes(5);
                break;
            case null or "periodic":
                string text = _given[Retention] ?? "0";
                if (MillisecondsOf(text.All(char.IsAsciiDigit) ? $"{text}h" : text) is { } age)
                    Options.Store.KeepMinutes = (int)Math.Min(Math.Ceiling(age / 60_000), 5_256_000);
                else _given.Report(Retention, "a number of hours, or a duration such as 30m");
                break;
            default:
                _given.Report("auto-compaction-mode", "periodic or revision");
                break;
        }
    }

    private long? ReadNumber(string name, long min, long max)
    {
        if (_given[name] is not { } text) return null;
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) && number >= min && number <= max) return number;
        _given.Report(name, min < 0 ? "a whole number" : $"{min} to {max}");
        return null;
    }

    private EtcdUrl[] ReadUrls(string name, string? byDefault = null)
    {
        EtcdUrl?[] urls = [.. (_given[name] ?? byDefault)?.Split(',', StringSplitOptions.TrimEntries).Select(EtcdUrl.Parse) ?? []];
        if (urls.Contains(null)) _given.Report(name, "comma-separated URLs, such as http://127.0.0.1:2379 or unix:///run/etcd.sock");
        return [.. urls.OfType<EtcdUrl>()];
    }
}
