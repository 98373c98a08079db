using DEngine.Configuration;
using DEngine.Core.Memory;

namespace DEngine.Engine;

/// <summary>
/// Derives a node's <see cref="MemoryBudget"/>, and the limits of its parts, from the configuration and the heap limit. Every limit that grows with the heap
/// belongs here, and in the sums of <see cref="PlanHeap"/>.
/// </summary>
/// <param name="options">The node's.</param>
/// <param name="ownsProcess">False: an application lives on the same heap.</param>
/// <param name="heapBytes">The heap limit.</param>
internal sealed class MemoryPlan(DEngineOptions options, bool ownsProcess, long heapBytes)
{
    /// <summary>What an open call of HTTP/2 with short headers takes.</summary>
    public const int CallBytes = 16 << 10;

    /// <summary>HTTP/2 calls beyond the limit, so that a full node still serves health checks and administrators.</summary>
    public const int ReserveCalls = 256;

    /// <inheritdoc cref="HeapShares.HalfOpenCalls"/>
    public const int HalfOpenCallsMax = HeapPlan.HalfOpenCallsLimit;

    /// <summary>Of the budget for each connection. One takes a quarter of that; with TLS three eighths, most of it in OpenSSL and so outside the heap.</summary>
    private const int BudgetPerConnection = 128 << 10, BudgetPerTlsConnection = 256 << 10;

    /// <summary>The share of the budget for calls beyond one on each connection.</summary>
    private const int CallsShare = 4;

    private const int PendingWritesShare = 64;

    /// <summary>
    /// The queues of <see cref="PendingWriteBytesOf"/> each: long and short requests that wait for the loop, the node's own session, the parsed requests
    /// of that session's writes, and the events that watches have read.
    /// </summary>
    private const int Queues = 5;

    /// <summary>Long and short frames from peers.</summary>
    private const int PeerQueues = 2;

    private const long PeerWindowBytesMax = 16 << 20;

    /// <summary>
    /// The parts of the heap that are left to the garbage collector, the runtime and small buffers of a constant size. Data that shares the heap with an
    /// application may take more of it, and shrinks its own limit when the application needs the memory.
    /// </summary>
    private const int HeadroomShare = 8, SharedHeadroomShare = 20;

    private const int WindowsShare = 8;

    private const int CacheShare = 8, IndexShare = 16, DataShareMin = 8;

    /// <summary>What the store of an embedded node may take of the heap while the application takes next to nothing.</summary>
    private const double EmbeddedDataShare = 0.7;

    /// <summary>An embedded node that installs a snapshot expects the cluster's data to be at most this part of the heap.</summary>
    private const int EmbeddedMemberShare = 3;

    private static readonly StorageOptions StorageDefaults = new();

    /// <summary>Plans for the heap of this process.</summary>
    public MemoryPlan(DEngineOptions options, bool ownsProcess)
        : this(options, ownsProcess, HeapBytes)
    {
    }

    /// <summary>Of the container or the runtime's settings; without one, the machine's memory.</summary>
    public static long HeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Whether the room for data is what the application leaves of the heap.</summary>
    public bool SharesHeap => !ownsProcess && options.Memory.MaxBytes == 0;

    /// <summary>Values go to pages when a snapshot is written, so a node without a disk or without snapshots keeps them in memory.</summary>
    public bool HasPages => options.Storage is { StateMachine: StateMachineKind.Paged, Log: not LogStorageKind.Memory } && options.Snapshot.Enable;

    public long FasterMemoryBytes => WithinShare(options.Storage.FasterMemoryBytes, StorageDefaults.FasterMemoryBytes, Math.Max(4 << 20, Bytes / CacheShare));

    public long FasterIndexBytes => WithinShare(options.Storage.FasterIndexBytes, StorageDefaults.FasterIndexBytes, Bytes / IndexShare);

    public MemoryBudget Budget
    {
        get
        {
            bool isFaster = options.Storage.StateMachine == StateMachineKind.Faster;
            var budget = new MemoryBudget(Bytes) { CountsValues = !isFaster && !HasPages, HasPages = HasPages };
            budget = budget with { Heap = PlanHeap(budget) };
            if (SharesHeap) return budget with { DataBytes = budget.Heap.DataBytes };
            if (HasPages) return budget with { DataFactorAlone = 2 };
            return isFaster ? budget with { DataBytes = Math.Max(budget.DataBytes - FasterMemoryBytes - FasterIndexBytes, Bytes / DataShareMin) } : budget;
        }
    }

    /// <summary>W, from which the limits of all queues follow.</summary>
    public long PendingWriteBytes => Math.Min(options.Backpressure.MaxPendingWriteBytes, ServerBytesOf(options, heapBytes) / PendingWritesShare);

    private long Bytes => SharesHeap ? heapBytes / 2 : ServerBytesOf(options, heapBytes);

    /// <inheritdoc cref="PendingWriteBytes"/>
    public static long PendingWriteBytesOf(DEngineOptions options) => new MemoryPlan(options, ownsProcess: true).PendingWriteBytes;

    public static ClientBuffers BuffersOf(DEngineOptions options) => new(PendingWriteBytesOf(options));

    /// <summary>The entries that may be on their way to one peer, which the leader holds a second time as frames. That is the default W of this heap.</summary>
    public static long PeerWindowBytesOf(long heapBytes) => Math.Min(PeerWindowBytesMax, DefaultBytesOf(heapBytes) / PendingWritesShare);

    /// <summary>How many clients may be connected, if the limit on open files allows it. An operator's own value is kept.</summary>
    public static int ConnectionsOf(DEngineOptions options) => options.Limits.HasMaxConnections ? options.Limits.MaxConnections
        : (int)Math.Min(options.Limits.MaxConnections, ServerBytesOf(options) / (options.Tls.EnableTls ? BudgetPerTlsConnection : BudgetPerConnection));

    /// <summary>How many calls of HTTP/2 may be open: one on each connection, and one for each watch as far as the budget goes. An operator's own values are kept.</summary>
    public static long CallsOf(DEngineOptions options) => ConnectionsOf(options)
        + (options.Watch.HasMaxWatcherCount ? options.Watch.MaxWatcherCount : Math.Min(options.Watch.MaxWatcherCount, ServerBytesOf(options) / CallsShare / CallBytes));

    /// <summary>What the connections of HTTP/2 that have wide windows may send ahead, all together.</summary>
    public static long WindowBytesOf(DEngineOptions options) => ServerBytesOf(options) / WindowsShare;

    private static long ServerBytesOf(DEngineOptions options) => ServerBytesOf(options, HeapBytes);

    private static long ServerBytesOf(DEngineOptions options, long heapBytes) =>
        options.Memory.MaxBytes > 0 ? Math.Min(options.Memory.MaxBytes, heapBytes) : DefaultBytesOf(heapBytes);

    private static long DefaultBytesOf(long heapBytes) => heapBytes / 4 * 3;

    /// <summary>FASTER takes powers of two. An operator's own value is kept.</summary>
    private static long WithinShare(long setting, long byDefault, long share) => 1L << (int)long.Log2(setting == byDefault ? Math.Min(setting, share) : setting);

    private HeapPlan PlanHeap(MemoryBudget budget)
    {
        // A deletion frees data worth at least half of its cost. So it adds at most the other half, and shares that memory with other bursts of history.
        long deletions = budget.DeletionBytes / 2;
        long historyBurst = budget.BurstBytes - deletions;
        long log = Math.Min(budget.LogBytes, options.Snapshot.MaxLogBytesBeforeSnapshot) + budget.BurstBytesOfSave(checkpointBytes: 0);
        long caches = budget.CacheBytes + (budget.CacheBytes / 2);
        ClientBuffers buffers = new(PendingWriteBytes);
        return new HeapPlan
        {
            UsableBytes = heapBytes - (heapBytes / (SharesHeap ? SharedHeadroomShare : HeadroomShare)),
            FixedBytes = budget.HistoryBytes + deletions + (Queues * PendingWriteBytes) + (ReserveCalls * CallBytes) + buffers.FixedBytes,
            PeerInboxBytes = PeerQueues * PendingWriteBytes,
            BytesPerPeer = PeerWindowBytesOf(heapBytes),
            BufferBytes = log + historyBurst + caches + budget.ViewBytes + buffers.ShrinkingBytes,
            DataBytes = SharesHeap ? (long)(heapBytes * EmbeddedDataShare) : budget.DataBytes,
            IncomingStoreBytes = (SharesHeap ? heapBytes / EmbeddedMemberShare : budget.DataBytes) + budget.BurstBytes,
        };
    }
}
