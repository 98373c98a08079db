using DEngine.Configuration;
using DEngine.Core.Archive;
using DEngine.Core.Members;
using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Network;
using DEngine.Network.Limits;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.EventLoop;
using DEngine.Storage.Wal;

namespace DEngine.Engine;

/// <summary>Translates the configuration into the options of the engine's components.</summary>
internal static class EngineSettings
{
    /// <summary>The cluster's name if none is configured.</summary>
    public const string DefaultClusterId = "dengine";

    private const int SnapshotChunksInProgress = 4;

    /// <summary>
    /// The log size from which a store with pages may write a checkpoint. A checkpoint costs little beyond its new pages, so there is no need for a larger log,
    /// which takes more memory and makes startup slower.
    /// </summary>
    private const long CheckpointLogBytes = 32 << 20;
    private const long BytesPerMegabit = 1_000_000 / 8;
    private const long BytesPerMegabyte = 1_000_000;
    private const int ScrubPieceBytes = 256 << 10;

    /// <summary>The log options of a witness, where an entry takes about 50 bytes.</summary>
    private static readonly WriteAheadLogOptions WitnessLog = new() { SegmentBytes = 16 << 10, ZeroAheadBytes = 4 << 10, RecycledSegmentsMax = 0 };

    /// <summary>
    /// The log options of a node that stores data. Writing zeros ahead delays the accompanying fsync, so they are written in small pieces, and never when a
    /// segment of a full log can be reused instead.
    /// </summary>
    private static readonly WriteAheadLogOptions DataLog = new() { ZeroAheadBytes = 256 << 10, RecycledSegmentsMax = 4 };

    public static NodeOptions ToNode(DEngineOptions options) => new()
    {
        Raft = new RaftOptions
        {
            ElectionTimeoutMin = TimeSpan.FromMilliseconds(options.Election.ElectionTimeoutMinMs),
            ElectionTimeoutMax = TimeSpan.FromMilliseconds(options.Election.ElectionTimeoutMaxMs),
            HeartbeatInterval = TimeSpan.FromMilliseconds(options.Replication.HeartbeatIntervalMs),
            LeaseDuration = TimeSpan.FromMilliseconds(options.ReadConsistency.LeaseDurationMs),
            CommitNoticeDelay = TimeSpan.FromMilliseconds(1),
            SpareInterval = TimeSpan.FromMilliseconds(Math.Min(4, options.Replication.HeartbeatIntervalMs / 2.0)),
            GatherInterval = ToGatherInterval(options),
            AppendEntriesMax = options.Replication.AppendEntriesMaxEntries,
            InflightBytesMax = MemoryPlan.PeerWindowBytesOf(MemoryPlan.HeapBytes),
            Bootstrap = options.Cluster.Bootstrap,
            ReplaceEmptyAfter = TimeSpan.FromSeconds(options.Cluster.ReplaceEmptyAfterSeconds),
            LearnerLagMax = options.Promotion.LearnerCatchupThreshold,
            StaleLearnerTimeout = TimeSpan.FromSeconds(options.Promotion.StaleLearnerThresholdSeconds),
        },
        Snapshots = new SnapshotPolicy
        {
            IsEnabled = options.Snapshot.Enable,
            EntriesMax = options.Snapshot.MaxLogEntriesBeforeSnapshot,
            ScalesWithState = options.Snapshot.ScalesWithState,
            LogBytesMax = options.Snapshot.MaxLogBytesBeforeSnapshot,
            RetainedEntries = options.Snapshot.RetainedLogEntries,
            ChunkBytes = options.Snapshot.ChunkSizeBytes,
            WindowBytes = SnapshotChunksInProgress * (long)options.Snapshot.ChunkSizeBytes,
            BytesPerSecondMax = options.Snapshot.MaxBandwidthMbps * BytesPerMegabit,
            Patience = TimeSpan.FromMilliseconds(options.Election.ElectionTimeoutMinMs),
        },
        Store = new StoreBounds
        {
            HistoryAgeMax = TimeSpan.FromMinutes(options.Store.KeepMinutes),
            HistoryBytesMax = options.Store.KeepBytes,
            HistoryRevisionsMax = options.Store.KeepRevisions,
            HistoryRevisionsInterval = options.Store.KeepRevisionsInterval,
            QuotaBytes = options.Store.MaxBytes,
        },
        Archive = new ArchiveOptions
        {
            RunInterval = TimeSpan.FromSeconds(options.Backup.IntervalSecs),
            FullInterval = TimeSpan.FromHours(options.Backup.FullIntervalHours),
            Period = TimeSpan.FromDays(options.Backup.KeepDays),
            Monthly = new MonthlyRetention(options.Backup.KeepMonthly),
            FilesPerMerge = options.Backup.Merge ? ArchiveOptions.DefaultFilesPerMerge : 0,
        },
        OwnSession = new SessionClientOptions
        {
            OperationsMax = options.Backpressure.MaxPendingWrites,
            OperationBytesMax = MemoryPlan.PendingWriteBytesOf(options),
        },
        PreferredLeaders = [.. options.Cluster.PreferredLeaders.Select(id => new NodeId(id))],
        PendingWritesMax = options.Backpressure.MaxPendingWrites,
        PendingWriteBytesMax = MemoryPlan.PendingWriteBytesOf(options),
        PendingReadsMax = options.Backpressure.MaxPendingReads,
        Requests = new(new TxnRules(options.Limits.MaxKeyBytes, options.Limits.MaxValueBytes, options.Limits.MaxTxnOps)),
    };

    /// <summary>Returns the node's options, limited to a memory budget.</summary>
    public static NodeOptions ToNode(DEngineOptions options, MemoryBudget budget)
    {
        NodeOptions node = ToNode(options);
        long logBytes = Math.Min(node.Snapshots.LogBytesMax, budget.LogBytes);
        return node with
        {
            Memory = budget,

            // The log retains the entries that are not archived yet, so it must be able to hold the entries of several archive files.
            Archive = node.Archive with { RunBytesMax = (int)Math.Clamp(logBytes / 4, 1, node.Archive.RunBytesMax) },
            Snapshots = node.Snapshots with
            {
                LogBytesMax = logBytes,
                LogBytesInTransferMax = budget.LogBytesInTransfer,
                LogBytesFloor = budget.HasPages ? Math.Min((logBytes + 1) / 2, CheckpointLogBytes) : null,
            },
            Store = node.Store with { YieldsToBudget = !options.Store.HasKeepBytes },
        };
    }

    public static NodeLoopOptions ToLoop(DEngineOptions options) => new()
    {
        PassItemsMax = options.Batching.MaxBatchSize,
        SnapshotsRetained = options.Snapshot.CleanupRetainCount,
        Flush = ToFlush(options.Persistence),
        SyncsInBackground = true,
        Scrub = ToScrub(options.Storage),
        InboxBytesMax = MemoryPlan.PendingWriteBytesOf(options),
        InboxItemsMax = Math.Max(1024, (int)Math.Min(4_000_000L, (long)options.Backpressure.MaxPendingWrites + options.Backpressure.MaxPendingReads)),
    };

    public static WriteAheadLogOptions ToLog(DEngineOptions options, long machineRun) => (IsWitness(options) ? WitnessLog : DataLog) with
    {
        AcknowledgesUnsynced = options.Persistence.Strategy == PersistenceStrategy.MemFirst,
        BootId = machineRun,
    };

    public static TransportOptions ToTransport(DEngineOptions options)
    {
        // The largest command is a compare-and-swap, with a key and two values. Frames between peers carry many entries, or a single entry of any allowed size.
        int largest = options.Limits.MaxKeyBytes + (2 * options.Limits.MaxValueBytes) + (2 * FrameFormat.MessageOverheadBytesMax);
        int? files = DescriptorLimit.Read();
        return new TransportOptions
        {
            ClientFrameBytesMax = Math.Max(FrameFormat.ClientFrameBytesMax, largest),
            ConnectionsMax = DescriptorLimit.Connections(MemoryPlan.ConnectionsOf(options), files),
            PeerSilenceTimeout = TimeSpan.FromMilliseconds(Math.Max(5000, 2L * options.Election.ElectionTimeoutMaxMs)),
            SparePlaces = DescriptorLimit.Spare(files),
            ClientBytesMax = MemoryPlan.BuffersOf(options).NativeBytes,
            IsConnectionsMaxExplicit = options.Limits.HasMaxConnections,
        };
    }

    public static HandshakeIdentity ToIdentity(DEngineOptions options, TransportOptions transport) => new()
    {
        ClusterId = options.Cluster.ClusterId ?? DefaultClusterId,
        Node = new NodeId(options.Cluster.NodeId),
        ClientFrameBytesMax = transport.ClientFrameBytesMax,
        PeerFrameBytesMax = transport.PeerFrameBytesMax,
    };

    /// <summary>Returns the membership for a new data directory. A membership in the log takes precedence over it.</summary>
    public static Membership ToInitialMembers(DEngineOptions options) => new(
        options.Cluster.InitialCluster.Select(member => new Member(
            new NodeId(member.Id), member.Role == MemberRole.Voter ? MembershipRole.Voter : MembershipRole.Learner,
            Attributes: ToAttributes(member) | (member.Witness ? MemberAttributes.Witness : default), Address: ToAddress(member.Address))),
        isInitial: true);

    /// <summary>Returns the canonical form in which addresses are compared, or null if the text is not an address.</summary>
    public static string? ToAddress(string text) => NodeAddress.TryParse(text, out NodeAddress address) ? address.ToString() : null;

    /// <summary>Returns how long the leader may delay a write to batch it. It is zero on Windows, where a short sleep can last 15 ms.</summary>
    private static TimeSpan ToGatherInterval(DEngineOptions options) =>
        OperatingSystem.IsWindows() ? TimeSpan.Zero : TimeSpan.FromMicroseconds(options.Batching.GatherIntervalUs);

    private static bool IsWitness(DEngineOptions options) =>
        options.Cluster.InitialCluster.Any(member => member.Witness && member.Id == options.Cluster.NodeId);

    private static MemberAttributes ToAttributes(ClusterMember member) => (member.Role, member.Status) switch
    {
        (MemberRole.Learner, MemberStatus.ReadOnly) => MemberAttributes.ReadOnly,
        (MemberRole.Learner, MemberStatus.Promotable) => MemberAttributes.Promotable,
        _ => MemberAttributes.None,
    };

    private static ScrubLimits? ToScrub(StorageOptions storage) => storage.ScrubMbPerSecond == 0
        ? null
        : new ScrubLimits(storage.ScrubMbPerSecond * BytesPerMegabyte, TimeSpan.FromSeconds(storage.ScrubIntervalSecs), ScrubPieceBytes);

    /// <summary>
    /// Returns the flush limits for MemFirst, or null for DiskFirst. Even with the Immediate policy, the fsync comes after the acknowledgment, which is the
    /// purpose of MemFirst.
    /// </summary>
    private static FlushLimits? ToFlush(PersistenceOptions persistence)
    {
        if (persistence.Strategy == PersistenceStrategy.DiskFirst) return null;
        int threshold = persistence.FlushPolicy.Batch?.Threshold ?? 1;
        var interval = TimeSpan.FromMilliseconds(persistence.FlushPolicy.Batch?.IntervalMs ?? 1);
        return new FlushLimits(threshold, interval, Math.Max(threshold, persistence.MaxBufferedEntries));
    }

    public static ReadConsistency ToConsistency(ReadPolicy policy) => policy switch
    {
        ReadPolicy.LinearizableRead => ReadConsistency.Linearizable,
        ReadPolicy.LeaseRead => ReadConsistency.Lease,
        ReadPolicy.EventualConsistency => ReadConsistency.Eventual,
        _ => throw new InvariantViolationException($"unknown read policy {policy}"),
    };
}
