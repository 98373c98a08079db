using DEngine.Configuration;
using DEngine.Core.Memory;

namespace DEngine.Engine;

/// <summary>Derives a node's <see cref="MemoryBudget"/>, and the limits of its parts, from the configuration and the heap limit.</summary>
/// <param name="options">The node's.</param>
/// <param name="ownsProcess">False: an application lives on the same heap.</param>
internal sealed class MemoryPlan(DEngineOptions options, bool ownsProcess)
{
    /// <summary>The queues hold some 16 times <see cref="PendingWriteBytesOf"/>, and have a quarter of the budget.</summary>
    private const int PendingWritesShare = 64;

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

    /// <summary>The last quarter is for the runtime and for garbage.</summary>
    private static long ServerBytesOf(DEngineOptions options) => options.Memory.MaxBytes > 0 ? Math.Min(options.Memory.MaxBytes, HeapBytes) : HeapBytes / 4 * 3;

    /// <summary>FASTER takes powers of two. An operator's own value is kept.</summary>
    private static long WithinShare(long setting, long byDefault, long share) => 1L << (int)long.Log2(setting == byDefault ? Math.Min(setting, share) : setting);
}
