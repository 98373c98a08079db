namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>How one of etcd's flags is handled.</summary>
internal enum FlagTreatment
{
    Honoured,

    /// <summary>The flag is accepted and has no effect. This is never used for a flag that concerns safety or TLS.</summary>
    Ignored,

    Refused,
}

/// <summary>One of etcd's flags.</summary>
/// <param name="Name">The flag's name, without the leading dashes.</param>
/// <param name="IsSwitch">Whether the flag is Boolean, and so takes a value only after =.</param>
/// <param name="Treatment">How the flag is handled.</param>
/// <param name="Note">What the flag does here, why it does not matter, or what to do instead.</param>
/// <param name="Neutral">A value with which an otherwise rejected flag requests nothing, and is accepted. An empty value is always accepted.</param>
internal sealed record EtcdFlag(string Name, bool IsSwitch, FlagTreatment Treatment, string Note, string Neutral);

/// <summary>
/// The flags of etcd 3.4 to 3.6. Parsing and the help read this table. "name" is a switch, "name=" takes a value, and "name=value" also gives the neutral
/// value.
/// </summary>
internal static class EtcdFlags
{
    /// <summary>etcd 3.6 dropped this prefix from many names, so every name is accepted with and without it.</summary>
    private const string ExperimentalPrefix = "experimental-";

    private const string UseStart = "For a multi-member cluster, use `dengine start`.";

    public static IReadOnlyList<EtcdFlag> All { get; } =
    [
        .. Honoured("The data is stored in the subdirectory `1` of this directory. The default is `NAME.etcd`.", "data-dir="),
        .. Honoured("Sets only the name of the default data directory. The member's name is always `node1`.", "name="),
        .. Honoured("Accepts `http`, `https`, `unix` and `unixs` URLs. Either all or none of them must use TLS. The default is `http://localhost:2379`.",
            "listen-client-urls="),
        .. Honoured("`member list` shows the first URL that has a host and a port.", "advertise-client-urls="),
        .. Honoured("Sets `cluster.allowed_hosts`. Without it, a member on loopback accepts only its own names and IP addresses in the `Host` header.",
            "host-whitelist="),
        .. Honoured("Accepts `http` and `unix` URLs, which serve metrics and health checks.", "listen-metrics-urls="),
        .. Honoured("Enables mutual TLS, which requires all four flags. For TLS without client certificates, use `dengine start`.",
            "cert-file=", "key-file=", "trusted-ca-file=", "client-cert-auth"),
        .. Honoured("Sets `tls.min_version`: `TLS1.2` or `TLS1.3`.", "tls-min-version="),
        .. Honoured("A single member neither accepts nor opens peer connections, regardless of these flags. The files are not read.",
            "peer-cert-file=", "peer-key-file=", "peer-trusted-ca-file=", "peer-client-cert-auth"),
        .. Honoured("Sets `auth.token_ttl_secs`.", "auth-token-ttl="),
        .. Honoured("Writes are acknowledged before fsync (`MemFirst`), so they can be lost in a power failure.", "unsafe-no-fsync"),
        .. Honoured("Sets `store.max_bytes`, which counts live keys and values. By default there is no quota.", "quota-backend-bytes="),
        .. Honoured("Sets `raft.limits.max_value_bytes`, up to 16 MiB.", "max-request-bytes="),
        .. Honoured("Sets `raft.limits.max_txn_ops`, up to 4096. A value below 128 is treated as 128.", "max-txn-ops="),
        .. Honoured("Sets how much history is retained, in minutes (rounded up) or in revisions (checked every five minutes). "
            + "History is also always limited by size.",
            "auto-compaction-mode=", "auto-compaction-retention="),
        .. Honoured("Sets `raft.watch.heartbeat_interval_ms`. The default is 10 s.", "watch-progress-notify-interval="),
        .. Honoured("Must list exactly one member.", "initial-cluster="),
        .. Honoured("With `existing`, startup fails if the data directory contains no data.", "initial-cluster-state="),
        .. Honoured("Sets the log level. The default is `warn`. Messages about startup and the node's role are always logged.", "log-level=", "debug"),
        .. Honoured("Accepts `default`, `stderr` or `stdout`. To log to a file, redirect the output.", "log-outputs="),
        .. Honoured("Always enabled. A node verifies its files at startup and in the background.",
            "initial-corrupt-check", "corrupt-check-time=", "compact-hash-check-enabled", "compact-hash-check-time="),
        .. Honoured("Always enabled. A restart does not renew leases.", "enable-lease-checkpoint", "enable-lease-checkpoint-persist"),
        .. Honoured("`InitialCorruptCheck`, `CompactHashCheck`, `LeaseCheckpoint` and `LeaseCheckpointPersist` are always enabled. "
            + "Other feature gates are rejected.", "feature-gates="),
        .. Honoured("Always enabled. The value `false` is rejected.", "enable-grpc-gateway", "strict-reconfig-check"),
        .. Honoured("Prints the version or the help, and exits.", "version", "help"),

        .. Ignored("A single member has no peers. No peer port is opened, and no peer connection is accepted.",
            "listen-peer-urls=", "initial-advertise-peer-urls=", "initial-cluster-token=",
            "heartbeat-interval=", "election-timeout=", "initial-election-tick-advance",
            "pre-vote", "raft-read-timeout=", "raft-write-timeout=", "max-learners=", "snapshot-catchup-entries=", "downgrade-check-time="),
        .. Ignored("These flags tune etcd's storage engine, which DEngine does not use.",
            "snapshot-count=", "max-snapshots=", "max-wals=", "backend-batch-interval=", "backend-batch-limit=", "backend-bbolt-freelist-type=",
            "compaction-batch-limit=", "compaction-sleep-interval=", "txn-mode-write-with-shared-buffer", "bootstrap-defrag-threshold-megabytes=",
            "stop-grpc-service-on-defrag", "v2-deprecation="),
        .. Ignored("The node detects dead connections automatically, and can always reuse its address.",
            "grpc-keepalive-min-time=", "grpc-keepalive-interval=", "grpc-keepalive-timeout=", "socket-reuse-address"),
        .. Ignored("DEngine has its own logging, metrics and profiling.",
            "logger=", "log-format=", "log-package-levels=", "enable-log-rotation", "log-rotation-config-json=", "warning-apply-duration=",
            "warning-unary-request-duration=", "metrics=", "enable-pprof"),
        .. Ignored("These flags tune features that are not supported.",
            "discovery-fallback=", "proxy-failure-wait=", "proxy-refresh-interval=", "proxy-dial-timeout=", "proxy-write-timeout=", "proxy-read-timeout=",
            "distributed-tracing-address=", "distributed-tracing-service-name=", "distributed-tracing-instance-id=", "distributed-tracing-sampling-rate="),

        .. Rejected("Specify the settings as flags or environment variables instead.", "config-file="),
        .. Rejected("The write-ahead log is always in the data directory. Put that directory on the disk that you want to use.", "wal-dir="),
        .. Rejected("Use `dengine recover` instead.", "force-new-cluster"),
        .. Rejected($"A single member accepts no peer connections, so remove the flag. {UseStart}",
            "peer-auto-tls", "peer-crl-file=", "peer-cert-allowed-cn=", "peer-cert-allowed-hostname=", "peer-client-cert-file=", "peer-client-key-file=",
            "peer-skip-client-san-verification", "client-cert-file=", "client-key-file="),
        .. Rejected($"Only a single member is started. {UseStart}",
            "discovery=", "discovery-proxy=", "discovery-srv=", "discovery-srv-name=", "discovery-token=", "discovery-endpoints="),
        .. Rejected("Create certificates with `dengine certs init`, and specify those instead.", "auto-tls", "self-signed-cert-validity=1"),
        .. Rejected("Every certificate that the certificate authority (CA) has issued is accepted. "
            + "Use a dedicated CA for this store, and replace the CA to revoke certificates.",
            "client-crl-file=", "client-cert-allowed-hostname="),
        .. Rejected("DEngine uses the system's cipher suites and TLS versions. Restrict them in the OpenSSL configuration.",
            "cipher-suites=", "tls-max-version=TLS1.3"),
        .. Rejected("Cross-origin writes from browsers are rejected. To allow them, use a reverse proxy.", "cors="),
        .. Rejected("DEngine uses its own token and password hash formats, so remove the flag.", "auth-token=simple", "bcrypt-cost=10"),
        .. Rejected("The memory budget limits the number of concurrent calls. Remove the flag.", "max-concurrent-streams="),
        .. Rejected("gRPC and HTTP share the URLs of `--listen-client-urls`, and no other process can listen on them. Remove the flag.",
            "listen-client-http-urls=", "socket-reuse-port"),
        .. Rejected("Only the v3 API is served, and there is no proxy mode. If you need these features, keep using etcd.",
            "enable-v2", "enable-v2v3=", "proxy=off"),
        .. Rejected("Set `OTEL_EXPORTER_OTLP_ENDPOINT` instead.", "enable-distributed-tracing"),
        .. Rejected("Disable swap instead.", "memory-mlock"),
    ];

    public static EtcdFlag? Find(string name)
    {
        string plain = name.StartsWith(ExperimentalPrefix, StringComparison.Ordinal) ? name[ExperimentalPrefix.Length..] : name;
        return All.FirstOrDefault(flag => flag.Name == plain);
    }

    private static IEnumerable<EtcdFlag> Honoured(string note, params string[] flags) => Row(FlagTreatment.Honoured, note, flags);

    private static IEnumerable<EtcdFlag> Ignored(string note, params string[] flags) => Row(FlagTreatment.Ignored, note, flags);

    private static IEnumerable<EtcdFlag> Rejected(string note, params string[] flags) => Row(FlagTreatment.Refused, note, flags);

    private static IEnumerable<EtcdFlag> Row(FlagTreatment treatment, string note, string[] flags) =>
        flags.Select(text => text.Split('=') is [var name, var neutral]
        ? new EtcdFlag(name, IsSwitch: false, treatment, note, neutral)
        : new EtcdFlag(text, IsSwitch: true, treatment, note, "false"));
}
