using System.Runtime.CompilerServices;
using DEngine.Protocol.KeyValue;

namespace DEngine.Configuration.Schema;

/// <summary>
/// Lists every configuration field. The binder, the overrides, the suggestions for unknown names and the reference page all read this table, so a field exists
/// only if it is listed here. A field's default is its value in a new options object.
/// </summary>
internal static class ConfigurationSchema
{
    private const string NoQueue = "watches read directly from the history, without a queue";

    public static IReadOnlyList<ConfigurationField<DEngineOptions>> Fields { get; } =
        [.. Cluster(), .. Raft(), .. RaftPersistence(), .. RaftSnapshot(), .. RaftServing(), .. Store(), .. OtherSections()];

    /// <summary>The fields of each member's table in <c>cluster.initial_cluster</c>.</summary>
    public static IReadOnlyList<ConfigurationField<ClusterMember>> MemberFields { get; } =
    [
        new ConfigurationField<ClusterMember, uint>("id", new IntegerType<uint>(1, uint.MaxValue, ""), m => m.Id, (m, v) => m.Id = v,
            "The member's unique ID.") { IsRequired = true },
        new ConfigurationField<ClusterMember, string?>("address", new AddressType(isRequired: true, allowsPortZero: true),
            m => m.Address, (m, v) => m.Address = v ?? "",
            "The unique address at which other nodes reach the member.") { IsRequired = true },
        new ConfigurationField<ClusterMember, MemberRole>("role", Roles, m => m.Role, (m, v) => m.Role = v,
            "Whether the member is a voter or a learner. Follower, candidate and leader all mean voter."),
        new ConfigurationField<ClusterMember, MemberStatus>("status", Statuses, m => m.Status, (m, v) => m.Status = v,
            "How a learner is promoted to voter: automatically (promotable), never (read_only), or by an operator (active)."),
        new ConfigurationField<ClusterMember, bool>("witness", new BooleanType(), m => m.Witness, (m, v) => m.Witness = v,
            "Whether the member is a witness, which votes but stores no data and never becomes the leader."),
    ];

    /// <summary>The fields of the table form of <c>raft.persistence.flush_policy</c>.</summary>
    public static IReadOnlyList<ConfigurationField<BatchFlush>> BatchFields { get; } =
    [
        new ConfigurationField<BatchFlush, int>("Batch.threshold", new IntegerType<int>(1, 1_000_000, "entries"), b => b.Threshold, (b, v) => b.Threshold = v,
            "Flush the log to disk (fsync) after this many entries.", getter: "policy.Batch.Threshold"),
        new ConfigurationField<BatchFlush, int>("Batch.interval_ms", new IntegerType<int>(1, 60_000, "ms"), b => b.IntervalMs, (b, v) => b.IntervalMs = v,
            "Flush the log to disk when the oldest unflushed entry has waited this long.", getter: "policy.Batch.IntervalMs"),
    ];

    private static NameType<MemberRole> Roles => new(
        ("voter", null, MemberRole.Voter),
        ("follower", 0, MemberRole.Voter),
        ("candidate", 1, MemberRole.Voter),
        ("leader", 2, MemberRole.Voter),
        ("learner", 3, MemberRole.Learner))
    { HintForNextNumber = ForeignSettings.Numbering };

    private static NameType<MemberStatus> Statuses => new(
        ("promotable", 0, MemberStatus.Promotable),
        ("read_only", 1, MemberStatus.ReadOnly),
        ("active", 2, MemberStatus.Active))
    { HintForNextNumber = ForeignSettings.Numbering };

    private static IEnumerable<ConfigurationField<DEngineOptions>> Cluster() =>
    [
        new ConfigurationField<DEngineOptions, uint>(FieldPaths.NodeId, new IntegerType<uint>(1, uint.MaxValue, ""),
            o => o.Cluster.NodeId, (o, v) => o.Cluster.NodeId = v, "This node's ID in `initial_cluster`.") { IsRequired = true },
        new ConfigurationField<DEngineOptions, string?>(FieldPaths.ListenAddress, new AddressType(isRequired: true, allowsPortZero: true),
            o => o.Cluster.ListenAddress, (o, v) => o.Cluster.ListenAddress = v ?? "",
            "The address on which this node listens for peers, clients and HTTP. In a single-node cluster, port 0 selects a free port.") { IsRequired = true },
        new ConfigurationField<DEngineOptions, string?>("cluster.advertise_address", new AddressType(isRequired: false),
            o => o.Cluster.AdvertiseAddress, (o, v) => o.Cluster.AdvertiseAddress = v,
            "The address that is advertised to clients. The default is this node's address in `initial_cluster`."),
        new ConfigurationField<DEngineOptions, IReadOnlyList<ClusterMember>>(FieldPaths.InitialCluster, new MembersType(),
            o => o.Cluster.InitialCluster, (o, v) => o.Cluster.InitialCluster = v,
            "The cluster's members at first startup. After that, the membership is stored in the log.") { IsRequired = true },
        new ConfigurationField<DEngineOptions, bool>("cluster.bootstrap", new BooleanType(), o => o.Cluster.Bootstrap, (o, v) => o.Cluster.Bootstrap = v,
            "Whether a node with an empty data directory may form a new cluster. If false, it waits for the existing members to contact it. "
            + "Set it to false once the cluster exists."),
        Integer("cluster.replace_empty_after_secs", 0, 86_400, "s", o => o.Cluster.ReplaceEmptyAfterSeconds, (o, v) => o.Cluster.ReplaceEmptyAfterSeconds = v,
            "The leader replaces a member that has reported an empty data directory for this long. 0 disables automatic replacement."),
        new ConfigurationField<DEngineOptions, IReadOnlyList<uint>>(FieldPaths.PreferredLeaders, new NodeIdsType(),
            o => o.Cluster.PreferredLeaders, (o, v) => o.Cluster.PreferredLeaders = v,
            "The nodes that should lead. A leader that is not listed transfers leadership to a listed voter that is healthy and has caught up."),
        Path(FieldPaths.DbRootDir, isRequired: true, o => o.Cluster.DbRootDir, (o, v) => o.Cluster.DbRootDir = v ?? "",
            "The directory under which the node stores its Raft log and snapshots."),
        Path(FieldPaths.LogDir, isRequired: true, o => o.Cluster.LogDir, (o, v) => o.Cluster.LogDir = v ?? "",
            "The directory for text log files."),
        new ConfigurationField<DEngineOptions, string?>("cluster.cluster_id", new IdentifierType(),
            o => o.Cluster.ClusterId, (o, v) => o.Cluster.ClusterId = v, "The cluster's name, \"dengine\" by default. Nodes from other clusters are rejected."),
        new ConfigurationField<DEngineOptions, string?>(FieldPaths.Secret, new SecretType(), o => o.Cluster.Secret, (o, v) => o.Cluster.Secret = v,
            "The [secret](../operating/security.md#use-a-secret) that all nodes and clients share. It enables mutual TLS without certificate files."),
        Boolean(FieldPaths.Insecure, o => o.Cluster.Insecure, (o, v) => o.Cluster.Insecure = v,
            "Whether the node may serve other machines without a secret, certificates or authentication, which gives anyone who can reach it full access."),
        new ConfigurationField<DEngineOptions, string?>(FieldPaths.AllowedHosts, new HostsType(),
            o => o.Cluster.AllowedHosts, (o, v) => o.Cluster.AllowedHosts = v,
            "[Other host names](../operating/security.md#host-names) by which clients reach this node, such as a proxy's."),
    ];

    private static IEnumerable<ConfigurationField<DEngineOptions>> Raft() =>
    [
        Integer("raft.learner_catchup_threshold", 0, 1_000_000, "entries",
            o => o.Promotion.LearnerCatchupThreshold, (o, v) => o.Promotion.LearnerCatchupThreshold = v,
            "A learner is promoted when it is at most this many entries behind, or when it has all entries older than `election_timeout_min`."),
        Integer(FieldPaths.ElectionTimeoutMin, 10, 60_000, "ms",
            o => o.Election.ElectionTimeoutMinMs, (o, v) => o.Election.ElectionTimeoutMinMs = v,
            "The lower bound of the randomized election timeout: the time that a node waits without a leader before it starts an election."),
        Integer(FieldPaths.ElectionTimeoutMax, 11, 120_000, "ms",
            o => o.Election.ElectionTimeoutMaxMs, (o, v) => o.Election.ElectionTimeoutMaxMs = v,
            "The upper bound of the randomized election timeout."),
        Integer(FieldPaths.Heartbeat, 1, 30_000, "ms",
            o => o.Replication.HeartbeatIntervalMs, (o, v) => o.Replication.HeartbeatIntervalMs = v,
            "The interval between the leader's heartbeats."),
        Integer("raft.replication.append_entries_max_entries_per_replication", 1, 100_000, "entries",
            o => o.Replication.AppendEntriesMaxEntries, (o, v) => o.Replication.AppendEntriesMaxEntries = v,
            "The maximum number of entries in one message to a follower."),
        Integer("raft.batching.max_batch_size", 1, 100_000, "requests",
            o => o.Batching.MaxBatchSize, (o, v) => o.Batching.MaxBatchSize = v,
            "The maximum number of requests in one batch, and therefore in one disk write."),
        Integer("raft.batching.gather_interval_us", 0, 10_000, "microseconds",
            o => o.Batching.GatherIntervalUs, (o, v) => o.Batching.GatherIntervalUs = v,
            "The maximum time that the leader delays a write, so that writes that arrive close together share one disk write and one message. "
            + "Reads, and writes from a single writer, are not delayed. 0 disables the delay. The setting has no effect on Windows."),
        new ConfigurationField<DEngineOptions, ReadPolicy>("raft.read_consistency.default_policy",
            new NameType<ReadPolicy>(
                ("LinearizableRead", null, ReadPolicy.LinearizableRead),
                ("LeaseRead", null, ReadPolicy.LeaseRead),
                ("EventualConsistency", null, ReadPolicy.EventualConsistency)),
            o => o.ReadConsistency.DefaultPolicy, (o, v) => o.ReadConsistency.DefaultPolicy = v,
            "The consistency level of reads that do not specify one."),
        Integer(FieldPaths.LeaseDuration, 1, 60_000, "ms",
            o => o.ReadConsistency.LeaseDurationMs, (o, v) => o.ReadConsistency.LeaseDurationMs = v,
            "How long the leader serves lease reads after a quorum has confirmed its leadership."),
        Boolean("raft.read_consistency.allow_client_override",
            o => o.ReadConsistency.AllowClientOverride, (o, v) => o.ReadConsistency.AllowClientOverride = v,
            "Whether a request may specify a consistency level other than the default."),
    ];

    private static IEnumerable<ConfigurationField<DEngineOptions>> RaftPersistence() =>
    [
        new ConfigurationField<DEngineOptions, PersistenceStrategy>(FieldPaths.Strategy,
            new NameType<PersistenceStrategy>(("DiskFirst", null, PersistenceStrategy.DiskFirst), ("MemFirst", null, PersistenceStrategy.MemFirst)),
            o => o.Persistence.Strategy, (o, v) => o.Persistence.Strategy = v,
            "When a write is acknowledged. `DiskFirst` waits until a majority has flushed the write to disk (fsync). "
            + "`MemFirst` acknowledges before the flush, so the write can be lost if a majority loses power."),
        new ConfigurationField<DEngineOptions, FlushPolicy>(FieldPaths.FlushPolicy, new FlushPolicyType(),
            o => o.Persistence.FlushPolicy, (o, v) => o.Persistence.FlushPolicy = v, "When `MemFirst` flushes the log to disk."),
        Integer("raft.persistence.max_buffered_entries", 1, 10_000_000, "entries",
            o => o.Persistence.MaxBufferedEntries, (o, v) => o.Persistence.MaxBufferedEntries = v,
            "The maximum number of acknowledged entries that `MemFirst` leaves unflushed. At this limit, acknowledgments wait for the flush."),
        Integer("raft.persistence.flush_workers", 1, 64, "threads",
            o => o.Persistence.FlushWorkers, (o, v) => o.Persistence.FlushWorkers = v,
            "The number of threads that flush the log in the background.", "only one flush runs at a time"),
    ];

    private static IEnumerable<ConfigurationField<DEngineOptions>> RaftSnapshot() =>
    [
        new ConfigurationField<DEngineOptions, bool>("raft.snapshot.enable", new BooleanType(),
            o => o.Snapshot.Enable, (o, v) => o.Snapshot.Enable = v, "Whether snapshots replace old log entries."),
        Integer("raft.snapshot.max_log_entries_before_snapshot", 1, 100_000_000, "entries",
            o => o.Snapshot.MaxLogEntriesBeforeSnapshot, (o, v) => o.Snapshot.MaxLogEntriesBeforeSnapshot = v,
            "The number of log entries after which the next snapshot is written. "
            + "The automatic value is 100,000 (10,000 with a durable state machine), or [more for a large state](../operating/storage.md#snapshots).",
            isAutomatic: true),
        new ConfigurationField<DEngineOptions, long>("raft.snapshot.max_log_bytes_before_snapshot", new IntegerType<long>(1 << 20, 1L << 40, "bytes"),
            o => o.Snapshot.MaxLogBytesBeforeSnapshot, (o, v) => o.Snapshot.MaxLogBytesBeforeSnapshot = v,
            "The log size that forces a snapshot. For a small state, the snapshot [is written earlier](../operating/storage.md#snapshots)."),
        Integer("raft.snapshot.retained_log_entries", 0, 100_000_000, "entries",
            o => o.Snapshot.RetainedLogEntries, (o, v) => o.Snapshot.RetainedLogEntries = v,
            "The number of log entries from before the snapshot that are kept for slow followers."),
        Integer("raft.snapshot.chunk_size", 1_024, 16 << 20, "bytes",
            o => o.Snapshot.ChunkSizeBytes, (o, v) => o.Snapshot.ChunkSizeBytes = v,
            "The maximum size of a snapshot chunk in one message. Chunks are smaller on a slow link."),
        Integer("raft.snapshot.cleanup_retain_count", 1, 100, "snapshots",
            o => o.Snapshot.CleanupRetainCount, (o, v) => o.Snapshot.CleanupRetainCount = v, "The number of snapshots that are kept on disk."),
        Integer("raft.snapshot.max_bandwidth_mbps", 0, 1_000_000, "Mbit/s",
            o => o.Snapshot.MaxBandwidthMbps, (o, v) => o.Snapshot.MaxBandwidthMbps = v,
            "The maximum network bandwidth for sending snapshots. 0 means no limit."),
    ];

    private static IEnumerable<ConfigurationField<DEngineOptions>> RaftServing() =>
    [
        Integer("raft.backpressure.max_pending_writes", 1, 10_000_000, "requests",
            o => o.Backpressure.MaxPendingWrites, (o, v) => o.Backpressure.MaxPendingWrites = v,
            "The maximum number of pending writes. Further writes fail with `overloaded`."),
        new ConfigurationField<DEngineOptions, long>("raft.backpressure.max_pending_write_bytes", new IntegerType<long>(1 << 20, 1L << 40, "bytes"),
            o => o.Backpressure.MaxPendingWriteBytes, (o, v) => o.Backpressure.MaxPendingWriteBytes = v,
            "The maximum total size of pending writes. A write is always accepted if no other is pending. "
            + "Network buffers for large requests and responses may use twice this amount."),
        Integer("raft.backpressure.max_pending_reads", 1, 10_000_000, "requests",
            o => o.Backpressure.MaxPendingReads, (o, v) => o.Backpressure.MaxPendingReads = v,
            "The maximum number of pending reads. Further reads fail with `overloaded`."),
        Integer("raft.membership.promotion.stale_learner_threshold", 1, 86_400, "s",
            o => o.Promotion.StaleLearnerThresholdSeconds, (o, v) => o.Promotion.StaleLearnerThresholdSeconds = v,
            "A promotable learner is removed after this long without progress. It is reported as stalled after half this time."),
        Integer("raft.watch.event_queue_size", 1, 1_000_000, "events",
            o => o.Watch.EventQueueSize, (o, v) => o.Watch.EventQueueSize = v, "The maximum number of events that wait for delivery.", NoQueue),
        Integer("raft.watch.watcher_buffer_size", 1, 1_000_000, "events",
            o => o.Watch.WatcherBufferSize, (o, v) => o.Watch.WatcherBufferSize = v, "The maximum number of events that wait for one slow watcher.", NoQueue),
        Integer("raft.watch.max_watcher_count", 1, 1_000_000, "watchers",
            o => o.Watch.MaxWatcherCount, (o, v) => o.Watch.MaxWatcherCount = v,
            "The maximum number of open watches on this node. The automatic value is 10,000; with a small memory budget, "
            + "fewer are allowed over gRPC.", isAutomatic: true),
        Integer("raft.watch.heartbeat_interval_ms", 100, 3_600_000, "ms",
            o => o.Watch.HeartbeatIntervalMs, (o, v) => o.Watch.HeartbeatIntervalMs = v,
            "The interval between progress notifications for an idle watch that requests them."),
        Integer("raft.limits.max_key_bytes", 1, 65_536, "bytes",
            o => o.Limits.MaxKeyBytes, (o, v) => o.Limits.MaxKeyBytes = v, "The maximum size of a key."),
        Integer("raft.limits.max_value_bytes", 1, 16 << 20, "bytes",
            o => o.Limits.MaxValueBytes, (o, v) => o.Limits.MaxValueBytes = v, "The maximum size of a value."),
        Integer("raft.limits.max_txn_ops", StoreLimits.OperationsMax, StoreLimits.OperationsCeiling, "operations",
            o => o.Limits.MaxTxnOps, (o, v) => o.Limits.MaxTxnOps = v,
            "The maximum number of conditions in a transaction, and of operations in each of its branches."),
        Integer("raft.limits.max_connections", 1, 1_000_000, "connections",
            o => o.Limits.MaxConnections, (o, v) => o.Limits.MaxConnections = v,
            "The maximum number of concurrent client connections, including HTTP. The automatic value is 10,000, or less with a small memory budget. "
            + "The open-file limit also caps it: `ulimit -n 1024` allows 576 connections.", isAutomatic: true),
    ];

    private static IEnumerable<ConfigurationField<DEngineOptions>> Store() =>
    [
        Integer("store.keep_minutes", 0, 5_256_000, "minutes", o => o.Store.KeepMinutes, (o, v) => o.Store.KeepMinutes = v,
            "History older than this is compacted. For all settings in this section, 0 means no limit, and the leader's values apply to the whole cluster."),
        new ConfigurationField<DEngineOptions, long>("store.keep_bytes", new IntegerType<long>(0, 1L << 40, "bytes"),
            o => o.Store.KeepBytes, (o, v) => o.Store.KeepBytes = v,
            "The maximum size of the history. The automatic value is 2 GiB, or "
            + "[less in some clusters](../guides/store.md#history-retention-and-automatic-compaction).") { IsAutomatic = true },
        new ConfigurationField<DEngineOptions, long>("store.keep_revisions", new IntegerType<long>(0, 1_000_000_000, "revisions"),
            o => o.Store.KeepRevisions, (o, v) => o.Store.KeepRevisions = v, "The maximum number of revisions in the history."),
        new ConfigurationField<DEngineOptions, long>("store.max_bytes", new IntegerType<long>(0, 1L << 50, "bytes"),
            o => o.Store.MaxBytes, (o, v) => o.Store.MaxBytes = v,
            "The storage quota for current keys and values. Above the quota, only deletions are accepted."),
        new ConfigurationField<DEngineOptions, long>(FieldPaths.MemoryMaxBytes, new IntegerType<long>(0, 1L << 50, "bytes"),
            o => o.Memory.MaxBytes, (o, v) => o.Memory.MaxBytes = v,
            "The node's [memory budget](limits.md#memory-budget), which must be at least 16 MiB. 0 derives the budget from the heap limit."),
    ];

    private static IEnumerable<ConfigurationField<DEngineOptions>> OtherSections() =>
    [
        new ConfigurationField<DEngineOptions, LogStorageKind>(FieldPaths.StorageLog,
            new NameType<LogStorageKind>(("wal", null, LogStorageKind.Wal), ("memory", null, LogStorageKind.Memory), ("faster", null, LogStorageKind.Faster)),
            o => o.Storage.Log, (o, v) => o.Storage.Log = v,
            "The storage backend for the Raft log: a write-ahead log, FASTER, or memory (for tests)."),
        new ConfigurationField<DEngineOptions, StateMachineKind>(FieldPaths.StorageStateMachine,
            new NameType<StateMachineKind>(
                ("paged", null, StateMachineKind.Paged), ("memory", null, StateMachineKind.Memory), ("faster", null, StateMachineKind.Faster),
                ("none", null, StateMachineKind.None)),
            o => o.Storage.StateMachine, (o, v) => o.Storage.StateMachine = v,
            "Where the key-value store keeps its values: in page files on disk, in memory, or in FASTER files. `none` disables the store."),
        new ConfigurationField<DEngineOptions, long>("storage.faster_memory_bytes", new IntegerType<long>(4 << 20, 1L << 40, "bytes"),
            o => o.Storage.FasterMemoryBytes, (o, v) => o.Storage.FasterMemoryBytes = v,
            "The memory that the FASTER store uses for its newest values, rounded down to a power of two."),
        new ConfigurationField<DEngineOptions, long>("storage.faster_index_bytes", new IntegerType<long>(4 << 10, 64L << 30, "bytes"),
            o => o.Storage.FasterIndexBytes, (o, v) => o.Storage.FasterIndexBytes = v,
            "The memory that the FASTER store uses for its index, rounded down to a power of two."),
        new ConfigurationField<DEngineOptions, long>("storage.faster_garbage_bytes", new IntegerType<long>(4 << 20, 1L << 40, "bytes"),
            o => o.Storage.FasterGarbageBytes, (o, v) => o.Storage.FasterGarbageBytes = v,
            "The FASTER store's files are compacted when they exceed twice the size of the current values by this amount."),
        Integer("storage.scrub_mb_per_second", 0, 10_000, "MB/s",
            o => o.Storage.ScrubMbPerSecond, (o, v) => o.Storage.ScrubMbPerSecond = v,
            "The rate at which the background scrub checks for corruption, applied separately to the log and to snapshots. 0 disables the scrub."),
        Integer("storage.scrub_interval_secs", 1, 31_536_000, "s",
            o => o.Storage.ScrubIntervalSecs, (o, v) => o.Storage.ScrubIntervalSecs = v,
            "The minimum time from the start of one scrub to the start of the next."),
        Path(FieldPaths.BackupTo, isRequired: false, o => o.Backup.To, (o, v) => o.Backup.To = v,
            "Enables [continuous backup](../operating/archive.md), and sets the location of the archive: a directory that all nodes can access, "
            + "or `s3://BUCKET/PREFIX`."),
        Path(FieldPaths.BackupKey, isRequired: false, o => o.Backup.EncryptionKeyPath, (o, v) => o.Backup.EncryptionKeyPath = v,
            "The key file for [archive encryption](../operating/archive.md#encrypt-the-archive). "
                + "New archive files are encrypted with the last key in this file."),
        Integer("backup.interval_secs", 1, 3600, "s", o => o.Backup.IntervalSecs, (o, v) => o.Backup.IntervalSecs = v,
            "The maximum time before a write is sent to the archive."),
        Integer("backup.full_interval_hours", 1, 8760, "hours", o => o.Backup.FullIntervalHours, (o, v) => o.Backup.FullIntervalHours = v,
            "The interval between full backups. Under a heavy write load, the next full backup is taken earlier."),
        Integer("backup.keep_days", 0, 36_500, "days", o => o.Backup.KeepDays, (o, v) => o.Backup.KeepDays = v,
            "The retention period for point-in-time recovery. Older files are deleted. 0 keeps all files."),
        Integer("backup.keep_monthly", 0, 1200, "months", o => o.Backup.KeepMonthly, (o, v) => o.Backup.KeepMonthly = v,
            "The number of months for which [each month's first full backup is kept](../operating/archive.md#keep-monthly-backups), "
            + "without the log that follows it."),
        Boolean("backup.merge", o => o.Backup.Merge, (o, v) => o.Backup.Merge = v,
            "Whether the leader [merges](../operating/archive.md#file-merging) small archive files into larger, compressed ones."),
        new ConfigurationField<DEngineOptions, string?>(FieldPaths.BackupLeaveBehind, new IdentifierType(),
            o => o.Backup.LeaveBehind, (o, v) => o.Backup.LeaveBehind = v,
            "Set this to the ID of the archive's latest lineage to confirm that a new cluster should "
            + "[start from an earlier state](../operating/runbook.md#if-a-new-cluster-has-less-than-its-archive) than the archive holds."),
        Boolean(FieldPaths.HoldHandlers, o => o.Handlers.Hold, (o, v) => o.Handlers.Hold = v,
            "Pauses timers, event handlers, external calls and leader services, for example during "
            + "[a restore drill](../operating/archive.md#test-a-restore). Their work stays pending."),
        Boolean("monitoring.prometheus_enabled", o => o.Monitoring.PrometheusEnabled, (o, v) => o.Monitoring.PrometheusEnabled = v,
            "Whether metrics and health checks are also served on a separate port."),
        Integer(FieldPaths.PrometheusPort, 1, 65_535, "", o => o.Monitoring.PrometheusPort, (o, v) => o.Monitoring.PrometheusPort = v,
            "The separate port for metrics and health checks."),
        Integer("monitoring.slow_request_ms", 0, 3_600_000, "ms", o => o.Monitoring.SlowRequestMs, (o, v) => o.Monitoring.SlowRequestMs = v,
            "A request that takes at least this long [is logged](../operating/monitoring.md#slow-and-large-requests). "
            + "0 disables the logging of slow requests."),
        Integer("monitoring.large_request_bytes", 0, int.MaxValue, "bytes", o => o.Monitoring.LargeRequestBytes, (o, v) => o.Monitoring.LargeRequestBytes = v,
            "A request is logged if it and its response together reach this size. 0 disables the logging of large requests."),
        Integer("auth.token_ttl_secs", 1, 2_592_000, "s", o => o.Auth.TokenTtlSecs, (o, v) => o.Auth.TokenTtlSecs = v,
            "The [lifetime of the authentication tokens](../operating/security.md#tokens) that this node issues."),
        Path("auth.audit_log_path", isRequired: false, o => o.Auth.AuditLogPath, (o, v) => o.Auth.AuditLogPath = v,
            "The audit log file. If it is not set, audit records go to the node's text log."),
        Boolean(FieldPaths.EnableTls, o => o.Tls.EnableTls, (o, v) => o.Tls.EnableTls = v,
            "Whether the node's port uses TLS, and peers authenticate each other with certificates."),
        Boolean(FieldPaths.EnableMtls, o => o.Tls.EnableMtls, (o, v) => o.Tls.EnableMtls = v,
            "Whether all clients must present a certificate (mutual TLS). If false, a client on another machine must either present one or authenticate."),
        Boolean(FieldPaths.AllowClearText, o => o.Tls.AllowClearText, (o, v) => o.Tls.AllowClearText = v,
            "Whether the node also makes and accepts unencrypted connections. Use this while you migrate a running cluster to a secret or to TLS."),
        new ConfigurationField<DEngineOptions, TlsVersion>("tls.min_version",
            new NameType<TlsVersion>(("TLS1.2", null, TlsVersion.Tls12), ("TLS1.3", null, TlsVersion.Tls13)),
            o => o.Tls.MinVersion, (o, v) => o.Tls.MinVersion = v,
            "The minimum TLS version. If the operating system's minimum is higher, that minimum applies."),
        Path(FieldPaths.Certificate, isRequired: false, o => o.Tls.ServerCertificatePath, (o, v) => o.Tls.ServerCertificatePath = v,
            "The PEM or PFX file with this node's certificate and its intermediate certificates."),
        Path(FieldPaths.PrivateKey, isRequired: false, o => o.Tls.ServerPrivateKeyPath, (o, v) => o.Tls.ServerPrivateKeyPath = v,
            "The PEM file with this node's private key. It is not needed if the key is in the certificate file."),
        Path(FieldPaths.KeyPassword, isRequired: false,
            o => o.Tls.ServerPrivateKeyPasswordPath, (o, v) => o.Tls.ServerPrivateKeyPasswordPath = v,
            "The file with the password for the private key or the PFX file. If it is not set, the password is read from `DENGINE_KEY_PASSWORD`."),
        Path(FieldPaths.Authority, isRequired: false,
            o => o.Tls.CertificateAuthorityRootPath, (o, v) => o.Tls.CertificateAuthorityRootPath = v,
            "The PEM file with the trusted certificate authorities (CAs). Every certificate issued under one of them is trusted."),
        Boolean(FieldPaths.Temporary, o => o.Temporary, (o, v) => o.Temporary = v,
            "Whether an application runs [an empty single node for a test](../guides/testing.md#test-a-web-application) instead of the configured node. "
            + "It is rejected in the Production environment, and by the standalone server."),
    ];

    private static ConfigurationField<DEngineOptions, int> Integer(
        string path, long min, long max, string unit,
        Func<DEngineOptions, int> get, Action<DEngineOptions, int> set, string summary, string? withoutEffect = null, bool isAutomatic = false,
        [CallerArgumentExpression(nameof(get))] string getter = "") =>
        new(path, new IntegerType<int>(min, max, unit), get, set, summary, getter) { WithoutEffect = withoutEffect, IsAutomatic = isAutomatic };

    private static ConfigurationField<DEngineOptions, bool> Boolean(
        string path, Func<DEngineOptions, bool> get, Action<DEngineOptions, bool> set, string summary,
        [CallerArgumentExpression(nameof(get))] string getter = "") =>
        new(path, new BooleanType(), get, set, summary, getter);

    /// <summary>Creates a field whose value is a path. A required path may still have a default.</summary>
    private static ConfigurationField<DEngineOptions, string?> Path(
        string path, bool isRequired, Func<DEngineOptions, string?> get, Action<DEngineOptions, string?> set, string summary, string? withoutEffect = null,
        [CallerArgumentExpression(nameof(get))] string getter = "") =>
        new(path, new PathType(isRequired), get, set, summary, getter) { WithoutEffect = withoutEffect };
}
