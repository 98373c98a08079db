namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>What becomes of one of etcd's flags.</summary>
internal enum FlagTreatment
{
    Honoured,

    /// <summary>Never for a flag that concerns safety or TLS.</summary>
    Ignored,

    Refused,
}

/// <summary>One of etcd's flags.</summary>
/// <param name="Name">Without dashes.</param>
/// <param name="IsSwitch">It is true or false, and takes a value only behind =.</param>
/// <param name="Treatment">What becomes of it.</param>
/// <param name="Note">What it does here, why it does not matter, or what to do instead.</param>
/// <param name="Neutral">A value with which a refused flag asks for nothing, and is accepted. An empty value always is.</param>
internal sealed record EtcdFlag(string Name, bool IsSwitch, FlagTreatment Treatment, string Note, string Neutral);

/// <summary>
/// The flags of etcd 3.4 to 3.6. Parsing and the help read this table, and a test compares docs/reference/etcd-flags.md with it. "name" is a switch, "name="
/// takes a value, and "name=value" also gives the neutral value.
/// </summary>
internal static class EtcdFlags
{
    /// <summary>etcd 3.6 has dropped it from many names, so every name is taken with it and without.</summary>
    private const string ExperimentalPrefix = "experimental-";

    private const string UseStart = "For a cluster, use `dengine start`.";

    public static IReadOnlyList<EtcdFlag> All { get; } =
    [
        .. Honoured("The data is in its folder `1`. By default it is `NAME.etcd`.", "data-dir="),
        .. Honoured("Names the default data directory. The member's name is `node1`.", "name="),
        .. Honoured("URLs of `http`, `https`, `unix` or `unixs`: all with TLS, or none. By default `http://localhost:2379`.", "listen-client-urls="),
        .. Honoured("`member list` shows the first one that has a host and a port.", "advertise-client-urls="),
        .. Honoured("URLs of `http` or `unix` for metrics and health.", "listen-metrics-urls="),
        .. Honoured("Mutual TLS, which needs all four. For TLS without client certificates, use `dengine start`.",
            "cert-file=", "key-file=", "trusted-ca-file=", "client-cert-auth"),
        .. Honoured("Sets `tls.min_version`: `TLS1.2` or `TLS1.3`.", "tls-min-version="),
        .. Honoured("A single member admits no peer and dials none, whatever these allow. The files are not read.",
            "peer-cert-file=", "peer-key-file=", "peer-trusted-ca-file=", "peer-client-cert-auth"),
        .. Honoured("Sets `auth.token_ttl_secs`.", "auth-token-ttl="),
        .. Honoured("Writes are acknowledged before their sync (`MemFirst`), so a power loss can lose them.", "unsafe-no-fsync"),
        .. Honoured("Sets `store.max_bytes`, which counts live keys and values. By default there is no quota.", "quota-backend-bytes="),
        .. Honoured("Sets `raft.limits.max_value_bytes`, up to 16 MiB.", "max-request-bytes="),
        .. Honoured("Sets `raft.limits.max_txn_ops`, up to 4096. A value below 128 counts as 128.", "max-txn-ops="),
        .. Honoured("How much history is kept, in minutes (rounded up) or in revisions, which are counted every five minutes. History is always bounded by its size too.",
            "auto-compaction-mode=", "auto-compaction-retention="),
        .. Honoured("Sets `raft.watch.heartbeat_interval_ms`, by default 10 s.", "watch-progress-notify-interval="),
        .. Honoured("It must name one member.", "initial-cluster="),
        .. Honoured("`existing` refuses a directory without data.", "initial-cluster-state="),
        .. Honoured("The level of the log, by default `warn`. The lines about the start and the node's role are always written.", "log-level=", "debug"),
        .. Honoured("One of `default`, `stderr` and `stdout`. For a file, redirect the output.", "log-outputs="),
        .. Honoured("Always on. A node verifies its files when it starts, and in the background.",
            "initial-corrupt-check", "corrupt-check-time=", "compact-hash-check-enabled", "compact-hash-check-time="),
        .. Honoured("Always on. A restart does not renew leases.", "enable-lease-checkpoint", "enable-lease-checkpoint-persist"),
        .. Honoured("`InitialCorruptCheck`, `CompactHashCheck`, `LeaseCheckpoint` and `LeaseCheckpointPersist` are always on. Other gates are refused.", "feature-gates="),
        .. Honoured("Always on. `false` is refused.", "enable-grpc-gateway", "strict-reconfig-check"),
        .. Honoured("Prints that, and ends.", "version", "help"),

        .. Ignored("A single member has no peers. No port is opened for them, and none is admitted.",
            "listen-peer-urls=", "initial-advertise-peer-urls=", "initial-cluster-token=", "heartbeat-interval=", "election-timeout=", "initial-election-tick-advance",
            "pre-vote", "raft-read-timeout=", "raft-write-timeout=", "max-learners=", "snapshot-catchup-entries=", "downgrade-check-time="),
        .. Ignored("They tune etcd's storage, which is not used.",
            "snapshot-count=", "max-snapshots=", "max-wals=", "backend-batch-interval=", "backend-batch-limit=", "backend-bbolt-freelist-type=",
            "compaction-batch-limit=", "compaction-sleep-interval=", "txn-mode-write-with-shared-buffer", "bootstrap-defrag-threshold-megabytes=",
            "stop-grpc-service-on-defrag", "v2-deprecation="),
        .. Ignored("The node finds dead connections by itself, and can always reuse its address.",
            "grpc-keepalive-min-time=", "grpc-keepalive-interval=", "grpc-keepalive-timeout=", "socket-reuse-address"),
        .. Ignored("Log, metrics and profiles are DEngine's.",
            "logger=", "log-format=", "log-package-levels=", "enable-log-rotation", "log-rotation-config-json=", "warning-apply-duration=",
            "warning-unary-request-duration=", "metrics=", "enable-pprof"),
        .. Ignored("They tune a feature that is refused.",
            "discovery-fallback=", "proxy-failure-wait=", "proxy-refresh-interval=", "proxy-dial-timeout=", "proxy-write-timeout=", "proxy-read-timeout=",
            "distributed-tracing-address=", "distributed-tracing-service-name=", "distributed-tracing-instance-id=", "distributed-tracing-sampling-rate="),

        .. Refused("Give its settings as flags or variables.", "config-file="),
        .. Refused("The log is in the data directory. Put that on the disk that you want.", "wal-dir="),
        .. Refused("Use `dengine recover`.", "force-new-cluster"),
        .. Refused($"A single member admits no peers, so leave it out. {UseStart}",
            "peer-auto-tls", "peer-crl-file=", "peer-cert-allowed-cn=", "peer-cert-allowed-hostname=", "peer-client-cert-file=", "peer-client-key-file=",
            "peer-skip-client-san-verification", "client-cert-file=", "client-key-file="),
        .. Refused($"Only a single member is started. {UseStart}",
            "discovery=", "discovery-proxy=", "discovery-srv=", "discovery-srv-name=", "discovery-token=", "discovery-endpoints="),
        .. Refused("Make certificates with `dengine certs init`, and give those.", "auto-tls", "self-signed-cert-validity=1"),
        .. Refused("Every certificate of the authority is admitted. Use an authority for this store alone, and replace it to revoke.",
            "client-crl-file=", "client-cert-allowed-hostname="),
        .. Refused("TLS has the system's ciphers and versions. Restrict those in OpenSSL's configuration.", "cipher-suites=", "tls-max-version=TLS1.3"),
        .. Refused("Web pages may not write, and the header `Host` is not checked. Put a proxy in front for either.", "cors=", "host-whitelist=*"),
        .. Refused("Tokens and password hashes are DEngine's own, so leave it out.", "auth-token=simple", "bcrypt-cost=10"),
        .. Refused("The memory budget bounds open calls. Leave it out.", "max-concurrent-streams="),
        .. Refused("gRPC and HTTP share the URLs of `--listen-client-urls`, and no other process can. Leave it out.", "listen-client-http-urls=", "socket-reuse-port"),
        .. Refused("Only the v3 API is served, and there is no proxy. Keep etcd for this.", "enable-v2", "enable-v2v3=", "proxy=off"),
        .. Refused("Set `OTEL_EXPORTER_OTLP_ENDPOINT` instead.", "enable-distributed-tracing"),
        .. Refused("Turn swap off instead.", "memory-mlock"),
    ];

    public static EtcdFlag? Find(string name)
    {
        string plain = name.StartsWith(ExperimentalPrefix, StringComparison.Ordinal) ? name[ExperimentalPrefix.Length..] : name;
        return All.FirstOrDefault(flag => flag.Name == plain);
    }

    private static IEnumerable<EtcdFlag> Honoured(string note, params string[] flags) => Row(FlagTreatment.Honoured, note, flags);

    private static IEnumerable<EtcdFlag> Ignored(string note, params string[] flags) => Row(FlagTreatment.Ignored, note, flags);

    private static IEnumerable<EtcdFlag> Refused(string note, params string[] flags) => Row(FlagTreatment.Refused, note, flags);

    private static IEnumerable<EtcdFlag> Row(FlagTreatment treatment, string note, string[] flags) => flags.Select(text => text.Split('=') is [var name, var neutral]
        ? new EtcdFlag(name, IsSwitch: false, treatment, note, neutral)
        : new EtcdFlag(text, IsSwitch: true, treatment, note, "false"));
}
