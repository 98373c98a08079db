using DEngine.Configuration;
using DEngine.Core.Memory;

namespace DEngine.Engine;

/// <summary>Derives a node's <see cref="MemoryBudget"/>, and the limits of its parts, from the configuration and the heap limit.</summary>
/// <param name="options">The node's.</param>
/// <param name="ownsProcess">False: an application lives on the same heap.</param>
internal sealed class MemoryPlan(DEngineOptions options, bool ownsProcess)
{
    /// <summary>What an open call of HTTP/2 with short headers takes.</summary>
    public const int CallBytes = 16 << 10;

    /// <summary>Of the budget for each connection. One takes a quarter of that; with TLS three eighths, most of it in OpenSSL and so outside the heap.</summary>
    private const int BudgetPerConnection = 128 << 10, BudgetPerTlsConnection = 256 << 10;

    /// <summary>The share of the budget for calls beyond one on each connection.</summary>
    private const int CallsShare = 4;

    /// <summary>The queues hold some 16 times <see cref="PendingWriteBytesOf"/>, and have a quarter of the budget.</summary>
    private const int PendingWritesShare = 64;

    private const int WindowsShare = 8;

    private const int CacheShare = 8, IndexShare = 16, DataShareMin = 8;

    /// <summary>What the store of an embedded node may take of the heap while the application takes next to nothing.</summary>
    private const double EmbeddedDataShare = 0.7;

    private static readonly StorageOptions StorageDefaults = new();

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
            if (SharesHeap) return budget with { DataBytes = (long)(HeapBytes * EmbeddedDataShare) };
            if (HasPages) return budget with { DataFactorAlone = 2 };
            return isFaster ? budget with { DataBytes = Math.Max(budget.DataBytes - FasterMemoryBytes - FasterIndexBytes, Bytes / DataShareMin) } : budget;
        }
    }

    private long Bytes => SharesHeap ? HeapBytes / 2 : ServerBytesOf(options);

    /// <summary>W, from which the limits of all queues follow.</summary>
    public static long PendingWriteBytesOf(DEngineOptions options) => Math.Min(options.Backpressure.MaxPendingWriteBytes, ServerBytesOf(options) / PendingWritesShare);

    /// <summary>How many clients may be connected, if the limit on open files allows it. An operator's own value is kept.</summary>
    public static int ConnectionsOf(DEngineOptions options) => options.Limits.HasMaxConnections ? options.Limits.MaxConnections
        : (int)Math.Min(options.Limits.MaxConnections, ServerBytesOf(options) / (options.Tls.EnableTls ? BudgetPerTlsConnection : BudgetPerConnection));

    /// <summary>How many calls of HTTP/2 may be open: one on each connection, and one for each watch as far as the budget goes. An operator's own values are kept.</summary>
    public static long CallsOf(DEngineOptions options) => ConnectionsOf(options)
        + (options.Watch.HasMaxWatcherCount ? options.Watch.MaxWatcherCount : Math.Min(options.Watch.MaxWatcherCount, ServerBytesOf(options) / CallsShare / CallBytes));

    /// <summary>What the connections of HTTP/2 that have wide windows may send ahead, all together.</summary>
    public static long WindowBytesOf(DEngineOptions options) => ServerBytesOf(options) / WindowsShare;

    /// <summary>The last quarter is for the runtime and for garbage.</summary>
    private static long ServerBytesOf(DEngineOptions options) => options.Memory.MaxBytes > 0 ? Math.Min(options.Memory.MaxBytes, HeapBytes) : HeapBytes / 4 * 3;

    /// <summary>FASTER takes powers of two. An operator's own value is kept.</summary>
    private static long WithinShare(long setting, long byDefault, long share) => 1L << (int)long.Log2(setting == byDefault ? Math.Min(setting, share) : setting);
}
