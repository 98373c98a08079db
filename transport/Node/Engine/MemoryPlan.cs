using DEngine.Configuration;
using DEngine.Core.Memory;

namespace DEngine.Engine;

/// <summary>
/// Derives a node's <see cref="MemoryBudget"/>, and the limits of its parts, from the configuration and the heap limit. Every limit that grows with the heap
/// belongs here, and in the sums of <see cref="PlanHeap"/>.
/// </summary>
/// <param name="options">The node's options.</param>
/// <param name="ownsProcess">False if the node shares the heap with an application.</param>
/// <param name="heapBytes">The heap limit.</param>
internal sealed class MemoryPlan(DEngineOptions options, bool ownsProcess, long heapBytes)
{
    /// <summary>The memory that an open HTTP/2 call with short headers uses.</summary>
    public const int CallBytes = 16 << 10;

    /// <summary>HTTP/2 calls beyond the limit, so that a full node still serves health checks and administrators.</summary>
    public const int ReserveCalls = 256;

    /// <inheritdoc cref="HeapShares.HalfOpenCalls"/>
    public const int HalfOpenCallsMax = HeapPlan.HalfOpenCallsLimit;

    /// <summary>
    /// The amount of budget that allows one connection. A connection uses a quarter of that amount. With TLS it uses three eighths, mostly in OpenSSL and
    /// therefore outside the heap.
    /// </summary>
    private const int BudgetPerConnection = 128 << 10, BudgetPerTlsConnection = 256 << 10;

    /// <summary>The budget divided by this number is available for calls beyond one on each connection.</summary>
    private const int CallsDivisor = 4;

    private const int PendingWritesDivisor = 64;

    /// <summary>
    /// The number of queues that are each limited to <see cref="PendingWriteBytesOf"/>: long requests and short requests that wait for the event loop, the
    /// node's own session, the parsed requests of that session's writes, and the events that watches have read.
    /// </summary>
    private const int Queues = 5;

    /// <summary>The number of queues for frames from peers: one for long frames, and one for short ones.</summary>
    private const int PeerQueues = 2;

    private const long PeerWindowBytesMax = 16 << 20;

    /// <summary>
    /// The heap limit divided by one of these numbers is left to the garbage collector, the runtime and small buffers of a constant size. A node that
    /// shares the heap with an application leaves less, because it lowers its own data limit when the application needs the memory.
    /// </summary>
    private const int HeadroomDivisor = 8, SharedHeadroomDivisor = 20;

    private const int WindowsDivisor = 8;

    private const int CacheDivisor = 8, IndexDivisor = 16, MinDataDivisor = 8;

    /// <summary>The fraction of the heap that an embedded node's store may use while the application uses almost none.</summary>
    private const double EmbeddedDataShare = 0.7;

    /// <summary>An embedded node that installs a snapshot expects the cluster's data to be at most the heap limit divided by this number.</summary>
    private const int EmbeddedMemberDivisor = 3;

    private static readonly StorageOptions StorageDefaults = new();

    /// <summary>Plans for the heap of this process.</summary>
    public MemoryPlan(DEngineOptions options, bool ownsProcess)
        : this(options, ownsProcess, HeapBytes)
    {
    }

    /// <summary>The heap limit from the container or the runtime's settings, or the machine's memory if there is no limit.</summary>
    public static long HeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Whether the memory available for data is whatever the application leaves free on the heap.</summary>
    public bool SharesHeap => !ownsProcess && options.Memory.MaxBytes == 0;

    /// <summary>Values go to pages when a snapshot is written, so a node without a disk or without snapshots keeps them in memory.</summary>
    public bool HasPages => options.Storage is { StateMachine: StateMachineKind.Paged, Log: not LogStorageKind.Memory } && options.Snapshot.Enable;

    public long FasterMemoryBytes => WithinShare(options.Storage.FasterMemoryBytes, StorageDefaults.FasterMemoryBytes, Math.Max(4 << 20, Bytes / CacheDivisor));

    public long FasterIndexBytes => WithinShare(options.Storage.FasterIndexBytes, StorageDefaults.FasterIndexBytes, Bytes / IndexDivisor);

    public MemoryBudget Budget
    {
        get
        {
            bool isFaster = options.Storage.StateMachine == StateMachineKind.Faster;
            var budget = new MemoryBudget(Bytes) { CountsValues = !isFaster && !HasPages, HasPages = HasPages };
            budget = budget with { Heap = PlanHeap(budget) };
            if (SharesHeap) return budget with { DataBytes = budget.Heap.DataBytes };
            if (HasPages) return budget with { DataFactorAlone = 2 };
            return isFaster ? budget with { DataBytes = Math.Max(budget.DataBytes - FasterMemoryBytes - FasterIndexBytes, Bytes / MinDataDivisor) } : budget;
        }
    }

    /// <summary>The limit on the size of pending writes (W), from which the limits of all queues are derived.</summary>
    public long PendingWriteBytes => Math.Min(options.Backpressure.MaxPendingWriteBytes, ServerBytesOf(options, heapBytes) / PendingWritesDivisor);

    private long Bytes => SharesHeap ? heapBytes / 2 : ServerBytesOf(options, heapBytes);

    /// <inheritdoc cref="PendingWriteBytes"/>
    public static long PendingWriteBytesOf(DEngineOptions options) => new MemoryPlan(options, ownsProcess: true).PendingWriteBytes;

    public static ClientBuffers BuffersOf(DEngineOptions options) => new(PendingWriteBytesOf(options));

    /// <summary>
    /// Returns the maximum size of the entries in flight to one peer, which the leader holds a second time as frames. It equals the default
    /// <see cref="PendingWriteBytes"/> for this heap, up to <see cref="PeerWindowBytesMax"/>.
    /// </summary>
    public static long PeerWindowBytesOf(long heapBytes) => Math.Min(PeerWindowBytesMax, DefaultBytesOf(heapBytes) / PendingWritesDivisor);

    /// <summary>Returns how many clients may be connected, if the limit on open files allows it. An explicitly configured value is kept.</summary>
    public static int ConnectionsOf(DEngineOptions options) => options.Limits.HasMaxConnections ? options.Limits.MaxConnections
        : (int)Math.Min(options.Limits.MaxConnections, ServerBytesOf(options) / (options.UsesTls ? BudgetPerTlsConnection : BudgetPerConnection));

    /// <summary>
    /// Returns how many HTTP/2 calls may be open: one for each connection, plus one for each watch as far as the budget allows. Explicitly configured values
    /// are kept.
    /// </summary>
    public static long CallsOf(DEngineOptions options) => ConnectionsOf(options)
        + (options.Watch.HasMaxWatcherCount
            ? options.Watch.MaxWatcherCount
            : Math.Min(options.Watch.MaxWatcherCount, ServerBytesOf(options) / CallsDivisor / CallBytes));

    /// <summary>Returns the total number of bytes that all HTTP/2 connections with large flow-control windows may send ahead.</summary>
    public static long WindowBytesOf(DEngineOptions options) => ServerBytesOf(options) / WindowsDivisor;

    private static long ServerBytesOf(DEngineOptions options) => ServerBytesOf(options, HeapBytes);

    private static long ServerBytesOf(DEngineOptions options, long heapBytes) =>
        options.Memory.MaxBytes > 0 ? Math.Min(options.Memory.MaxBytes, heapBytes) : DefaultBytesOf(heapBytes);

    private static long DefaultBytesOf(long heapBytes) => heapBytes / 4 * 3;

    /// <summary>
    /// Limits a default setting to its share of the budget, but not a value that the operator has changed. The result is rounded down to a power of two, as
    /// FASTER requires.
    /// </summary>
    private static long WithinShare(long setting, long byDefault, long share) =>
        1L << (int)long.Log2(setting == byDefault ? Math.Min(setting, share) : setting);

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
            UsableBytes = heapBytes - (heapBytes / (SharesHeap ? SharedHeadroomDivisor : HeadroomDivisor)),
            FixedBytes = budget.HistoryBytes + deletions + (Queues * PendingWriteBytes) + (ReserveCalls * CallBytes) + buffers.FixedBytes,
            PeerInboxBytes = PeerQueues * PendingWriteBytes,
            BytesPerPeer = PeerWindowBytesOf(heapBytes),
            BufferBytes = log + historyBurst + caches + budget.ViewBytes + buffers.ShrinkingBytes,
            DataBytes = SharesHeap ? (long)(heapBytes * EmbeddedDataShare) : budget.DataBytes,
            IncomingStoreBytes = (SharesHeap ? heapBytes / EmbeddedMemberDivisor : budget.DataBytes) + budget.BurstBytes,
        };
    }
}
