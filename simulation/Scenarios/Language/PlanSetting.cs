using System.Globalization;
using DEngine.Core.Archive;
using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Catalog;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Plans;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>One setting of a scenario's world: how it is written, and how it changes a plan.</summary>
/// <param name="Name">The keyword that begins the setting.</param>
/// <param name="Write">Formats the setting's value in a plan.</param>
/// <param name="Read">Parses the value that follows the keyword, and returns the plan with that value.</param>
internal sealed record PlanSetting(string Name, Func<RunPlan, string> Write, Func<RunPlan, Words, RunPlan> Read)
{
    private const int CountMax = 1_000_000_000, WeightMax = 1_000_000;

    /// <summary>The upper limit for time settings, because <c>finish</c> waits for multiples of them.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromHours(1);

    private static readonly FlushLimits DefaultFlush = new(1000, TimeSpan.FromSeconds(1), 10_000);

    private static readonly ScrubLimits DefaultScrub = new(1_000_000, TimeSpan.FromMilliseconds(100), 4096);

    public static IReadOnlyList<PlanSetting> All { get; } =
    [
        new("seed", p => $"{p.Seed}", (p, w) => p with { Seed = (ulong)w.Number("seed", 0, long.MaxValue) }),
        new("nodes", p => $"{p.NodeCount}", ReadNodes),
        Count("spares", p => p.Spares, (p, n) => p with { Spares = n }, 0, 8),
        Count("witnesses", p => p.Witnesses, (p, n) => p with { Witnesses = n }, 0, 2),
        Count("old-nodes", p => p.OldNodes, (p, n) => p with { OldNodes = n }, 0, 9),
        new("forming", p => p.IsForming ? "yes" : "no", (p, w) => p with { IsForming = YesNo(w) }),
        new("level", p => $"{p.FormedLevel}", (p, w) => p with { FormedLevel = StepParser.ReadLevel(w) }),
        new("addresses", p => p.HasAddresses ? "yes" : "no", (p, w) => p with { HasAddresses = YesNo(w) }),
        new("own-machine", p => WordOf(p.Machine), (p, w) => p with { Machine = ReadMachine(p.Machine, w) }),
        Count("machine-forms", p => p.Application.FormsSeed, (p, n) => p with { Application = p.Application with { FormsSeed = n } }, 0),
        Count("machine-padding", p => p.Application.PaddingBytes, (p, n) => p with { Application = p.Application with { PaddingBytes = n } }, 0, 1 << 20),
        Count("durable-machine", p => p.Application.DurableFrom, (p, n) => p with { Application = p.Application with { DurableFrom = n } }, 0, 2),
        Count("machine-file-faults", p => p.Application.FileFaultPercent,
            (p, n) => p with { Application = p.Application with { FileFaultPercent = n } }, 0, 100),
        Count("machine-batches", p => p.Application.BatchPercent, (p, n) => p with { Application = p.Application with { BatchPercent = n } }, 0, 100),
        new("second-machine", p => p.Application.SecondMachine switch { SecondMachine.No => "no", SecondMachine.Yes => "yes", _ => "durable" },
            (p, w) => p with { Application = p.Application with { SecondMachine = ReadSecondMachine(w) } }),
        Count("database-callers", p => p.Application.DatabaseCallers, (p, n) => p with { Application = p.Application with { DatabaseCallers = n } }, 0, 16),
        new("database-thread", p => p.Application.HasDatabaseThread ? "yes" : "no",
            (p, w) => p with { Application = p.Application with { HasDatabaseThread = YesNo(w) } }),
        Count("slow-writes", p => p.Application.SlowWritePercent, (p, n) => p with { Application = p.Application with { SlowWritePercent = n } }, 0, 100),
        Time("write-time-limit", p => p.Application.WriteTimeLimit, (p, t) => p with { Application = p.Application with { WriteTimeLimit = t } }),
        Count("host-calls", p => p.Application.HostCallPercent, (p, n) => p with { Application = p.Application with { HostCallPercent = n } }, 0, 100),
        Time("slow-code", p => p.Application.SlowCallMax, (p, t) => p with { Application = p.Application with { SlowCallMax = t } }),
        new("host-tenures", p => p.Application.HostsFollowTenure ? "yes" : "no",
            (p, w) => p with { Application = p.Application with { HostsFollowTenure = YesNo(w) } }),
        Period("stale-learner", p => p.Node.Raft.StaleLearnerTimeout, (p, t) => WithRaft(p, p.Node.Raft with { StaleLearnerTimeout = t })),
        Time("replace-empty", p => p.Node.Raft.ReplaceEmptyAfter, (p, t) => WithRaft(p, p.Node.Raft with { ReplaceEmptyAfter = t })),
        Count("preference", p => (int)p.Preference, (p, n) => p with { Preference = (PreferencePlan)n }, 0, (int)PreferencePlan.Next),
        Period("preference-suspension", p => p.Node.PreferenceSuspension, (p, t) => WithNode(p, p.Node with { PreferenceSuspension = t })),
        Count("learner-lag", p => (int)p.Node.Raft.LearnerLagMax, (p, n) => WithRaft(p, p.Node.Raft with { LearnerLagMax = n }), 0),
        new("clients", p => $"{p.Workload.ClientCount}", (p, w) => WithLoad(p, p.Workload with { ClientCount = (int)w.Number("number of clients", 0, 64) })),
        new("keys", p => $"{p.Workload.KeyCount}", (p, w) => WithLoad(p, p.Workload with { KeyCount = (int)w.Number("number of keys", 1, 1000) })),
        Time("think", p => p.Workload.ThinkTimeMax, (p, t) => WithLoad(p, p.Workload with { ThinkTimeMax = t })),
        new("lease-reads", p => Text(p.Workload.LeaseReads), (p, w) => WithLoad(p, p.Workload with { LeaseReads = w.Fraction("share", 1) })),
        new("eventual-reads", p => Text(p.Workload.EventualReads), (p, w) => WithLoad(p, p.Workload with { EventualReads = w.Fraction("share", 1) })),
        new("follower-reads", p => Text(p.Workload.FollowerReads), (p, w) => WithLoad(p, p.Workload with { FollowerReads = w.Fraction("share", 1) })),
        new("hot-key", p => Text(p.Workload.HotKey), (p, w) => WithLoad(p, p.Workload with { HotKey = w.Fraction("share", 1) })),
        Count("counters", p => p.Workload.CounterCount, (p, n) => WithLoad(p, p.Workload with { CounterCount = n }), 0, 1000),
        Count("longest-value", p => p.Workload.ValueLengthMax, (p, n) => WithLoad(p, p.Workload with { ValueLengthMax = n }), 100),
        new("long-values", p => Text(p.Workload.LongValues), (p, w) => WithLoad(p, p.Workload with { LongValues = w.Fraction("share", 1) })),
        new("hasty", p => p.Workload.IsHasty ? "yes" : "no", (p, w) => WithLoad(p, p.Workload with { IsHasty = YesNo(w) })),
        new("careless", p => Text(p.Workload.Careless), (p, w) => WithLoad(p, p.Workload with { Careless = w.Fraction("share", 1) })),
        new("native-clients", p => Text(p.Workload.Native.Share), (p, w) => WithNative(p, p.Workload.Native with { Share = w.Fraction("share", 1) })),
        new("shared-connections", p => Text(p.Workload.Native.Shared), (p, w) => WithNative(p, p.Workload.Native with { Shared = w.Fraction("share", 1) })),
        Count("dead-endpoints", p => p.Workload.Native.DeadEndpoints, (p, n) => WithNative(p, p.Workload.Native with { DeadEndpoints = n }), 0, 8),
        new("store-share", p => Text(p.Workload.StoreShare), (p, w) => WithLoad(p, p.Workload with { StoreShare = w.Fraction("share", 1) })),
        new("quota-share", p => Text(p.Workload.QuotaShare), (p, w) => WithLoad(p, p.Workload with { QuotaShare = w.Fraction("share", 1) })),
        Count("max-txn-ops", p => p.Workload.Inputs.OperationsMax, (p, n) => WithInputs(p, p.Workload.Inputs with { OperationsMax = n }), 0, 1000),
        new("credentials", p => p.Workload.Inputs.HasCredentials ? "yes" : "no", (p, w) => WithInputs(p, p.Workload.Inputs with { HasCredentials = YesNo(w) })),
        Count("full-heap", p => p.Workload.Inputs.HeapBytes, (p, n) => WithInputs(p, p.Workload.Inputs with { HeapBytes = n }), 0),
        Count("lock-holders", p => p.Workload.LockHolders, (p, n) => WithLoad(p, p.Workload with { LockHolders = n }), 0, 8),
        new("broken-locks", p => Text(p.Workload.BrokenLocks), (p, w) => WithLoad(p, p.Workload with { BrokenLocks = w.Fraction("share", 1) })),
        new("refused-watches", p => Text(p.Workload.RejectedWatches), (p, w) => WithLoad(p, p.Workload with { RejectedWatches = w.Fraction("share", 1) })),
        Time("history-age", p => p.Node.Store.HistoryAgeMax, (p, t) => WithStore(p, p.Node.Store with { HistoryAgeMax = t })),
        Time("history-age-min", p => p.Node.Store.HistoryAgeMin, (p, t) => WithStore(p, p.Node.Store with { HistoryAgeMin = t })),
        Count("history-bytes", p => (int)p.Node.Store.HistoryBytesMax, (p, n) => WithStore(p, p.Node.Store with { HistoryBytesMax = n }), 0),
        new("history-yields", p => p.Node.Store.YieldsToBudget ? "yes" : "no", (p, w) => WithStore(p, p.Node.Store with { YieldsToBudget = YesNo(w) })),
        Count("history-revisions", p => (int)p.Node.Store.HistoryRevisionsMax, (p, n) => WithStore(p, p.Node.Store with { HistoryRevisionsMax = n }), 0),
        Time("history-interval", p => p.Node.Store.HistoryRevisionsInterval, (p, t) => WithStore(p, p.Node.Store with { HistoryRevisionsInterval = t })),
        Count("quota", p => (int)p.Node.Store.QuotaBytes, (p, n) => WithStore(p, p.Node.Store with { QuotaBytes = n }), 0),
        Count("pages", p => p.Pages.PageBytes, (p, n) => p with { Pages = p.Pages with { PageBytes = n } }, 0, 4 << 20),
        Count("page-cache", p => p.Pages.CacheBytes, (p, n) => p with { Pages = p.Pages with { CacheBytes = n } }, 0),
        new("starts-in-memory", p => Text(p.Pages.InMemory), (p, w) => p with { Pages = p.Pages with { InMemory = w.Fraction("share", 1) } }),
        new("prefers-pages", p => p.Pages.PrefersPages ? "yes" : "no", (p, w) => p with { Pages = p.Pages with { PrefersPages = YesNo(w) } }),
        Count("slow-readers", p => p.Views.Readers, (p, n) => p with { Views = p.Views with { Readers = n } }, 0, 8),
        Count("view-bytes", p => p.Views.RetainedBytesMax, (p, n) => p with { Views = p.Views with { RetainedBytesMax = n } }, 0),
        new("archive", p => p.Archive.IsOn ? "yes" : "no", (p, w) => p with { Archive = p.Archive with { IsOn = YesNo(w) } }),
        new("archive-faults", p => Text(p.Archive.Faults), (p, w) => p with { Archive = p.Archive with { Faults = w.Fraction("share", 1) } }),
        Period("archive-interval", p => p.Node.Archive.RunInterval, (p, t) => WithArchive(p, p.Node.Archive with { RunInterval = t })),
        Count("archive-run-bytes", p => p.Node.Archive.RunBytesMax, (p, n) => WithArchive(p, p.Node.Archive with { RunBytesMax = n })),
        Period("archive-full-interval", p => p.Node.Archive.FullInterval, (p, t) => WithArchive(p, p.Node.Archive with { FullInterval = t })),
        Count("archive-full-bytes", p => (int)p.Node.Archive.BytesBetweenFullsMin, (p, n) => WithArchive(p, p.Node.Archive with { BytesBetweenFullsMin = n })),
        Time("archive-period", p => p.Node.Archive.Period, (p, t) => WithArchive(p, p.Node.Archive with { Period = t })),
        Period("archive-listing", p => p.Node.Archive.SurveyInterval, (p, t) => WithArchive(p, p.Node.Archive with { SurveyInterval = t })),
        Time("archive-idle-interval", p => p.Node.Archive.IdleRunInterval, (p, t) => WithArchive(p, p.Node.Archive with { IdleRunInterval = t })),
        Count("archive-merge", p => p.Node.Archive.FilesPerMerge, (p, n) => WithArchive(p, p.Node.Archive with { FilesPerMerge = n }), min: 0),
        Count("archive-months", p => p.Node.Archive.Monthly.Months, (p, n) => WithMonthly(p, p.Node.Archive.Monthly with { Months = n }), min: 0),
        Time("archive-month", p => p.Node.Archive.Monthly.MonthLength, (p, t) => WithMonthly(p, p.Node.Archive.Monthly with { MonthLength = t })),
        Period("archive-pause", p => p.Node.Archive.Pause, (p, t) => WithArchive(p, p.Node.Archive with { Pause = t })),
        Count("budget", p => (int)(p.Node.Memory?.Bytes ?? 0), (p, n) => WithMemory(p, n, p.Node.Memory?.DataBytes ?? n), 0),
        Count("budget-data", p => (int)(p.Node.Memory?.DataBytes ?? 0), (p, n) => WithMemory(p, p.Node.Memory?.Bytes ?? n, n), 0),
        new("mix", p => WriteMix(p.Workload), ReadMix),
        Range("election", p => (p.Node.Raft.ElectionTimeoutMin, p.Node.Raft.ElectionTimeoutMax),
            (p, min, max) => WithRaft(p, p.Node.Raft with { ElectionTimeoutMin = min, ElectionTimeoutMax = max })),
        Period("heartbeat", p => p.Node.Raft.HeartbeatInterval, (p, t) => WithRaft(p, p.Node.Raft with { HeartbeatInterval = t })),
        Time("lease", p => p.Node.Raft.LeaseDuration, (p, t) => WithRaft(p, p.Node.Raft with { LeaseDuration = t })),
        Time("spare-interval", p => p.Node.Raft.SpareInterval, (p, t) => WithRaft(p, p.Node.Raft with { SpareInterval = t })),
        Time("gather-interval", p => p.Node.Raft.GatherInterval, (p, t) => WithRaft(p, p.Node.Raft with { GatherInterval = t })),
        Time("forming-delay", p => p.Node.Raft.FormingDelay, (p, t) => WithRaft(p, p.Node.Raft with { FormingDelay = t })),
        Time("commit-notice", p => p.Node.Raft.CommitNoticeDelay, (p, t) => WithRaft(p, p.Node.Raft with { CommitNoticeDelay = t })),
        Count("append-entries", p => p.Node.Raft.AppendEntriesMax, (p, n) => WithRaft(p, p.Node.Raft with { AppendEntriesMax = n })),
        Count("append-bytes", p => p.Node.Raft.AppendBytesMax, (p, n) => WithRaft(p, p.Node.Raft with { AppendBytesMax = n })),
        Count("inflight", p => p.Node.Raft.InflightMessagesMax, (p, n) => WithRaft(p, p.Node.Raft with { InflightMessagesMax = n }), 1, 1 << 16),
        Count("inflight-bytes", p => (int)p.Node.Raft.InflightBytesMax, (p, n) => WithRaft(p, p.Node.Raft with { InflightBytesMax = n })),
        Count("sessions", p => p.Node.Sessions.SessionsMax, (p, n) => WithSessions(p, p.Node.Sessions with { SessionsMax = n })),
        Count("session-window", p => p.Node.Sessions.RememberedRepliesMax,
            (p, n) => WithSessions(p, p.Node.Sessions with { RememberedRepliesMax = n }), 1, 1 << 20),
        Count("session-piece", p => p.Node.Sessions.PieceBytes, (p, n) => WithSessions(p, p.Node.Sessions with { PieceBytes = n })),
        PowerOfTwo("tree-capacity", p => p.TreeFill.CountMax, (p, n) => p with { TreeFill = new NodeFill(n) }, 4, TreeNode.Capacity),
        new("step-limits", p => StepLimitsText.Write(p.Node.Limits), (p, w) => WithNode(p, p.Node with { Limits = StepLimitsText.Read(w) })),
        PowerOfTwo("digest-spacing", p => p.Node.DigestSpacing, (p, n) => WithNode(p, p.Node with { DigestSpacing = n }), 4, 1024),
        PowerOfTwo("rounds", p => p.Node.Raft.RoundsRemembered, (p, n) => WithRaft(p, p.Node.Raft with { RoundsRemembered = n }), 1, 1024),
        Count("retained-snapshots", p => p.Disk.SnapshotsRetained, (p, n) => p with { Disk = p.Disk with { SnapshotsRetained = n } }, 1, 100),
        Count("recycled-segments", p => p.Disk.RecycledSegmentsMax, (p, n) => p with { Disk = p.Disk with { RecycledSegmentsMax = n } }, 0, 64),
        Count("read-ahead", p => p.Disk.ReadAheadBytes, (p, n) => p with { Disk = p.Disk with { ReadAheadBytes = n } }, 32, 1 << 26),
        Count("send-window", p => p.Node.OwnSession.WindowMax,
            (p, n) => WithNode(p, p.Node with { OwnSession = p.Node.OwnSession with { WindowMax = n } }), 1, 1 << 20),
        Count("max-operations", p => p.Node.OwnSession.OperationsMax,
            (p, n) => WithNode(p, p.Node with { OwnSession = p.Node.OwnSession with { OperationsMax = n } }), 1, 1 << 20),
        Period("retry", p => p.Node.OwnSession.RetryInterval,
            (p, t) => WithNode(p, p.Node with { OwnSession = p.Node.OwnSession with { RetryInterval = t } })),
        Period("attempt", p => p.Node.OwnSession.AttemptTimeout,
            (p, t) => WithNode(p, p.Node with { OwnSession = p.Node.OwnSession with { AttemptTimeout = t } })),
        Count("pending-writes", p => p.Node.PendingWritesMax, (p, n) => WithNode(p, p.Node with { PendingWritesMax = n })),
        Count("pending-write-bytes", p => (int)p.Node.PendingWriteBytesMax, (p, n) => WithNode(p, p.Node with { PendingWriteBytesMax = n })),
        Count("pending-reads", p => p.Node.PendingReadsMax, (p, n) => WithNode(p, p.Node with { PendingReadsMax = n })),
        Period("forward", p => p.Node.ForwardTimeout, (p, t) => WithNode(p, p.Node with { ForwardTimeout = t })),
        Count("apply", p => p.Node.ApplyEntriesMax, (p, n) => WithNode(p, p.Node with { ApplyEntriesMax = n })),
        new("snapshots", p => p.Node.Snapshots.IsEnabled ? "yes" : "no", (p, w) => WithSnapshots(p, p.Node.Snapshots with { IsEnabled = YesNo(w) })),
        Count("snapshot-entries", p => (int)p.Node.Snapshots.EntriesMax, (p, n) => WithSnapshots(p, p.Node.Snapshots with { EntriesMax = n })),
        new("snapshot-scaling", p => p.Node.Snapshots.ScalesWithState ? "yes" : "no",
            (p, w) => WithSnapshots(p, p.Node.Snapshots with { ScalesWithState = YesNo(w) })),
        Count("log-bytes", p => (int)p.Node.Snapshots.LogBytesMax, (p, n) => WithSnapshots(p, p.Node.Snapshots with { LogBytesMax = n }), 1, int.MaxValue),
        Count("retained-entries", p => (int)p.Node.Snapshots.RetainedEntries, (p, n) => WithSnapshots(p, p.Node.Snapshots with { RetainedEntries = n }), 0),
        Count("snapshot-chunk", p => p.Node.Snapshots.ChunkBytes, (p, n) => WithSnapshots(p, p.Node.Snapshots with { ChunkBytes = n })),
        Count("snapshot-window", p => (int)p.Node.Snapshots.WindowBytes, (p, n) => WithSnapshots(p, p.Node.Snapshots with { WindowBytes = n })),
        Count("snapshot-pace", p => (int)p.Node.Snapshots.BytesPerSecondMax, (p, n) => WithSnapshots(p, p.Node.Snapshots with { BytesPerSecondMax = n }), 0),
        Period("snapshot-patience", p => p.Node.Snapshots.Patience, (p, t) => WithSnapshots(p, p.Node.Snapshots with { Patience = t })),
        Period("digest-interval", p => p.Node.DigestInterval, (p, t) => p with { Node = p.Node with { DigestInterval = t } }),
        Period("snapshot-retry", p => p.Node.Snapshots.RetryInterval, (p, t) => WithSnapshots(p, p.Node.Snapshots with { RetryInterval = t })),
        Range("delay", p => (p.Network.DelayMin, p.Network.DelayMax), (p, min, max) => p with { Network = p.Network with { DelayMin = min, DelayMax = max } }),
        Time("latest", p => p.Network.LateMax, (p, t) => p with { Network = p.Network with { LateMax = t } }),
        Count("bandwidth", p => (int)p.Network.BytesPerSecond, (p, n) => p with { Network = p.Network with { BytesPerSecond = n } }, 0),
        new("resets", p => p.Network.ResetsPeers ? "yes" : "no", (p, w) => p with { Network = p.Network with { ResetsPeers = YesNo(w) } }),
        new("heartbeats-overtake", p => p.Network.HeartbeatsOvertake ? "yes" : "no",
            (p, w) => p with { Network = p.Network with { HeartbeatsOvertake = YesNo(w) } }),
        new("keeps-order", p => p.Network.KeepsOrder ? "yes" : "no", (p, w) => p with { Network = p.Network with { KeepsOrder = YesNo(w) } }),
        Range("disk-latency", p => (p.Disk.LatencyMin, p.Disk.LatencyMax),
            (p, min, max) => p with { Disk = p.Disk with { LatencyMin = min, LatencyMax = max } }),
        Time("read-latency", p => p.Disk.ReadLatency, (p, t) => p with { Disk = p.Disk with { ReadLatency = t } }),
        new("disk-stalls", p => Text(p.Disk.Stall), (p, w) => p with { Disk = p.Disk with { Stall = w.Fraction("share", 1) } }),
        Count("segment", p => p.Disk.SegmentBytes, (p, n) => p with { Disk = p.Disk with { SegmentBytes = n } }, 4096, 1 << 26),
        new("disk-bytes", p => p.Disk.CapacityBytes == long.MaxValue ? "0" : $"{p.Disk.CapacityBytes}",
            (p, w) => p with
            {
                Disk = p.Disk with { CapacityBytes = w.Number("disk-bytes", 0, long.MaxValue / 4) is > 0 and var bytes ? bytes : long.MaxValue },
            }),
        Count("write-bytes", p => (int)p.Disk.WriteBytesMax, (p, n) => p with { Disk = p.Disk with { WriteBytesMax = n } }),
        Count("log-margin", p => (int)p.Disk.MarginBytes, (p, n) => p with { Disk = p.Disk with { MarginBytes = n } }, 0),
        Count("log-reserve", p => (int)p.Disk.ReserveBytes, (p, n) => WithReserve(p, n, p.Disk.PortionBytes), 0),
        Count("snapshot-portion", p => (int)p.Disk.PortionBytes, (p, n) => WithReserve(p, p.Disk.ReserveBytes, n)),
        Count("mend-bytes", p => p.Disk.MendBytesMax, (p, n) => p with { Disk = p.Disk with { MendBytesMax = n } },
            0, WriteAheadLogOptions.MendBytesMaxDefault),
        new("mem-first", p => p.Disk.Flush is null ? "no" : "yes", (p, w) => WithFlush(p, YesNo(w) ? p.Disk.Flush ?? DefaultFlush : null)),
        Count("flush-entries", p => (p.Disk.Flush ?? DefaultFlush).Threshold, (p, n) => WithFlush(p, (p.Disk.Flush ?? DefaultFlush) with { Threshold = n })),
        Period("flush-interval", p => (p.Disk.Flush ?? DefaultFlush).Interval, (p, t) => WithFlush(p, (p.Disk.Flush ?? DefaultFlush) with { Interval = t })),
        Count("buffered-entries", p => (p.Disk.Flush ?? DefaultFlush).BufferedEntriesMax,
            (p, n) => WithFlush(p, (p.Disk.Flush ?? DefaultFlush) with { BufferedEntriesMax = n })),
        new("scrub", p => p.Disk.Scrub is null ? "no" : "yes", (p, w) => WithScrub(p, YesNo(w) ? p.Disk.Scrub ?? DefaultScrub : null)),
        Count("scrub-pace", p => (int)(p.Disk.Scrub ?? DefaultScrub).BytesPerSecond,
            (p, n) => WithScrub(p, (p.Disk.Scrub ?? DefaultScrub) with { BytesPerSecond = n })),
        Period("scrub-interval", p => (p.Disk.Scrub ?? DefaultScrub).Interval, (p, t) => WithScrub(p, (p.Disk.Scrub ?? DefaultScrub) with { Interval = t })),
        Count("scrub-piece", p => (p.Disk.Scrub ?? DefaultScrub).PieceBytes, (p, n) => WithScrub(p, (p.Disk.Scrub ?? DefaultScrub) with { PieceBytes = n })),
        new("drift", p => Text(p.Clocks.Drift), (p, w) => p with { Clocks = p.Clocks with { Drift = w.Fraction("drift", 0.5) } }),
        new("clocks-at-bounds", p => p.Clocks.IsAtBounds ? "yes" : "no", (p, w) => p with { Clocks = p.Clocks with { IsAtBounds = YesNo(w) } }),
        new("wild-clocks", p => p.Clocks.IsBounded ? "no" : "yes", (p, w) => p with { Clocks = p.Clocks with { IsBounded = !YesNo(w) } }),
        Count("n1-timeouts", p => p.TimeoutsOfFirst, (p, n) => p with { TimeoutsOfFirst = n }, 1, 100),
        Time("first-start", p => p.FirstStartMax, (p, t) => p with { FirstStartMax = t }),
        new("hardship", p => LastingFaultText.Write(p.LastingFault), (p, w) => WithLastingFault(p, LastingFaultText.Read(w))),
        Count("hardship-faults", p => p.BackgroundFaultCount, (p, n) => p with { BackgroundFaultCount = n }, 0, 100),
        new("beyond-model", p => p.ExceedsFaultModel ? "yes" : "no", (p, w) => p with { ExceedsFaultModel = YesNo(w) }),
        new("exercises", p => p.IsExercised ? "yes" : "no", (p, w) => p with { IsExercised = YesNo(w) }),
        Time("longest-fault", p => p.Faults.DurationMax, (p, t) => p with { Faults = p.Faults with { DurationMax = t } }),
    ];

    /// <summary>Obsolete settings that released scenario files may contain. They are parsed, but have no effect.</summary>
    public static IReadOnlyList<PlanSetting> Retired { get; } =
    [
        Count("trials", _ => 0, (p, _) => p, 0, 1000),
        Count("part-trials", _ => 0, (p, _) => p, 0, 1_000_000),
    ];

    public static PlanSetting? Find(string name) => All.Concat(Retired).FirstOrDefault(setting => setting.Name == name);

    /// <summary>
    /// Sets the disk space that snapshots leave free for the log (the reserve), and the number of bytes of a snapshot that are synced at a time (a portion).
    /// A snapshot starts only if there is free space for both the reserve and the snapshot's first portion.
    /// </summary>
    private static RunPlan WithReserve(RunPlan plan, long reserve, long portion) =>
        WithSnapshots(plan, plan.Node.Snapshots with { ReserveBytes = reserve + portion }) with
        {
            Disk = plan.Disk with { ReserveBytes = reserve, PortionBytes = portion },
        };

    private static PlanSetting Time(string name, Func<RunPlan, TimeSpan> get, Func<RunPlan, TimeSpan, RunPlan> set) =>
        new(name, p => Times.Write(get(p)), (p, w) => set(p, Bounded(name, w.Time(name), w)));

    /// <summary>Defines a setting for an interval or a timeout. It must be positive, because with 0 no time would pass.</summary>
    private static PlanSetting Period(string name, Func<RunPlan, TimeSpan> get, Func<RunPlan, TimeSpan, RunPlan> set) =>
        new(name, p => Times.Write(get(p)), (p, w) =>
            w.Time(name) is { Ticks: > 0 } time ? set(p, Bounded(name, time, w)) : throw w.SyntaxError($"'{name}' must be above 0s"));

    private static TimeSpan Bounded(string name, TimeSpan time, Words words) =>
        time <= TimeMax ? time : throw words.SyntaxError($"'{name}' must be at most {Times.Write(TimeMax)}");

    private static PlanSetting Count(string name, Func<RunPlan, int> get, Func<RunPlan, int, RunPlan> set, int min = 1, int max = CountMax) =>
        new(name, p => get(p).ToString(CultureInfo.InvariantCulture), (p, w) => set(p, (int)w.Number(name, min, max)));

    private static PlanSetting PowerOfTwo(string name, Func<RunPlan, int> get, Func<RunPlan, int, RunPlan> set, int min, int max) =>
        new(name, p => $"{get(p)}", (p, w) => (int)w.Number(name, min, max) is var n && int.IsPow2(n)
            ? set(p, n)
            : throw w.SyntaxError($"{n} is not a power of 2"));

    private static PlanSetting Range(string name, Func<RunPlan, (TimeSpan Min, TimeSpan Max)> get, Func<RunPlan, TimeSpan, TimeSpan, RunPlan> set) =>
        new(name, p => WriteRange(get(p)), (p, w) => ReadRange(name, p, w, set));

    private static string WriteRange((TimeSpan Min, TimeSpan Max) range) =>
        range.Min == range.Max ? Times.Write(range.Min) : $"{Times.Write(range.Min)}..{Times.Write(range.Max)}";

    private static RunPlan ReadRange(string name, RunPlan plan, Words words, Func<RunPlan, TimeSpan, TimeSpan, RunPlan> set)
    {
        string word = words.Next($"the range of {name}, such as 1ms..5ms,");
        string[] ends = word.Split("..");
        bool reads = Times.TryRead(ends[0], out TimeSpan min) & Times.TryRead(ends[^1], out TimeSpan max) & ends.Length <= 2;
        return reads && min <= max
            ? set(plan, min, Bounded(name, max, words))
            : throw words.SyntaxError($"'{word}' is not a valid time range; write a range as 1ms..5ms, or 1ms");
    }

    private static string WriteMix(WorkloadPlan load) =>
        string.Join('/', Enum.GetValues<ClientFunction>().Select(f => load.WeightOf(f).ToString(CultureInfo.InvariantCulture)));

    private static RunPlan ReadMix(RunPlan plan, Words words)
    {
        string word = words.Next("the mix");
        string[] parts = word.Split('/');
        ClientFunction[] functions = Enum.GetValues<ClientFunction>();
        WorkloadPlan load = plan.Workload;
        bool reads = parts.Length == functions.Length;
        for (int i = 0; reads && i < parts.Length; i++)
        {
            reads = int.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out int weight) && weight <= WeightMax;
            load = load.With(functions[i], weight);
        }

        return reads && load.TotalWeight > 0
            ? WithLoad(plan, load)
            : throw words.SyntaxError($"'{word}' is not a valid mix; write a mix as 8/8/3/1/0/0/0, with the weights of {string.Join(", ", functions)}");
    }

    private static RunPlan ReadNodes(RunPlan plan, Words words)
    {
        int nodes = (int)words.Number("number of nodes", 1, 9);
        return plan with { NodeCount = nodes, FinalState = new FinalState[nodes] };
    }

    private static string WordOf(MachineDefinition? own) => own is null ? "no" : own == Warehouse.Own ? "json" : own == Ledger.Own ? "yes"
        : own == Meter.Releases ? "releases" : own == Meter.Faults ? "faults"
        : own == RowDatabase.Plain ? "database" : own == RowDatabase.Faults ? "database-faults"
        : own == CatalogService.Plain ? "catalog" : own == CatalogService.Builds ? "catalog-builds"
        : own == AlarmService.Plain ? "service" : own == AlarmService.Faults ? "service-faults" : own == RelayService.Pair ? "two-services" : "application";

    /// <summary>
    /// Sets the lasting fault. Slow commands need a state machine, so one is added for scenarios from earlier releases, which do not name any.
    /// </summary>
    private static RunPlan WithLastingFault(RunPlan plan, LastingFault lastingFault) =>
        plan with { LastingFault = lastingFault, Machine = plan.Machine ?? (lastingFault == LastingFault.SlowCommands ? Ledger.Own : null) };

    private static SecondMachine ReadSecondMachine(Words words) =>
        words.Skip("durable") ? SecondMachine.Durable : YesNo(words) ? SecondMachine.Yes : SecondMachine.No;

    private static MachineDefinition? ReadMachine(MachineDefinition? given, Words words) =>
        words.Skip("json") ? Warehouse.Own : words.Skip("releases") ? Meter.Releases
        : words.Skip("database") ? RowDatabase.Plain : words.Skip("database-faults") ? RowDatabase.Faults
        : words.Skip("catalog") ? CatalogService.Plain : words.Skip("catalog-builds") ? CatalogService.Builds
        : words.Skip("service") ? AlarmService.Plain : words.Skip("service-faults") ? AlarmService.Faults : words.Skip("two-services") ? RelayService.Pair
        : words.Skip("faults") ? Meter.Faults : words.Skip("application") ? given ?? ApplicationMachine.Missing : YesNo(words) ? given ?? Ledger.Own : null;

    private static bool YesNo(Words words) =>
        words.Skip("yes") || (words.Skip("no") ? false : throw words.SyntaxError($"'{words.Peek}' is neither yes nor no"));

    private static string Text(double number) => number.ToString("R", CultureInfo.InvariantCulture);

    private static RunPlan WithLoad(RunPlan plan, WorkloadPlan load) => plan with { Workload = load };

    private static RunPlan WithInputs(RunPlan plan, InputPlan inputs) => WithLoad(plan, plan.Workload with { Inputs = inputs });

    private static RunPlan WithNative(RunPlan plan, NativeClientPlan native) => WithLoad(plan, plan.Workload with { Native = native });

    private static RunPlan WithNode(RunPlan plan, NodeOptions node) => plan with { Node = node };

    private static RunPlan WithMemory(RunPlan plan, long bytes, long dataBytes) =>
        plan with { Node = plan.Node with { Memory = bytes == 0 ? null : new MemoryBudget(bytes) { DataBytes = dataBytes } } };

    private static RunPlan WithMonthly(RunPlan plan, MonthlyRetention monthly) => WithArchive(plan, plan.Node.Archive with { Monthly = monthly });

    private static RunPlan WithArchive(RunPlan plan, ArchiveOptions archive) => plan with { Node = plan.Node with { Archive = archive } };

    private static RunPlan WithStore(RunPlan plan, StoreBounds bounds) => plan with { Node = plan.Node with { Store = bounds } };

    private static RunPlan WithSessions(RunPlan plan, SessionOptions sessions) => plan with { Node = plan.Node with { Sessions = sessions } };

    private static RunPlan WithSnapshots(RunPlan plan, SnapshotPolicy snapshots) => plan with { Node = plan.Node with { Snapshots = snapshots } };

    private static RunPlan WithFlush(RunPlan plan, FlushLimits? flush) => plan with { Disk = plan.Disk with { Flush = flush } };

    private static RunPlan WithScrub(RunPlan plan, ScrubLimits? scrub) => plan with { Disk = plan.Disk with { Scrub = scrub } };

    private static RunPlan WithRaft(RunPlan plan, RaftOptions raft) => plan with { Node = plan.Node with { Raft = raft } };
}
