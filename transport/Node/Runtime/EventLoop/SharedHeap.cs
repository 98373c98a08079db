using DEngine.Core.Memory;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// Gives a node that is embedded in an application the heap space that is still free, as measured by each full garbage collection. The node therefore rejects
/// data only when the process is about to run out of memory. Use it only on the event loop.
/// </summary>
internal sealed class SharedHeap : IDisposable
{
    /// <summary>Data may fill the heap up to the first fraction. The node's other memory is limited so that the total stays within the second.</summary>
    private const double DataShare = 0.8, UsableShare = 0.95;

    /// <summary>With less free capacity than this, a write of typical size may be rejected.</summary>
    private const long FreeBytesMin = 2 << 20;

    private const long BudgetBytesMin = 16 << 20;
    private const int OldestGeneration = 2;

    private static readonly TimeSpan ResultInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(10), PauseMax = TimeSpan.FromMinutes(10);
    private static int _nodes;

    private readonly MemoryBudgetCheck _memory;
    private readonly MemoryBudget _fullBudget;
    private int _collections;
    private long _lastFull;
    private long _rejections;
    private TimeSpan _forcedAt;
    private TimeSpan _pause = PauseMin;

    /// <summary>
    /// The measurement that is waiting for a collection's result. A background collection is counted when it begins, but its result is available only when it
    /// ends.
    /// </summary>
    private (long DataBytes, TimeSpan LookAt)? _awaited;

    public SharedHeap(MemoryBudgetCheck memory, MemoryBudget fullBudget)
    {
        (_memory, _fullBudget) = (memory, fullBudget);
        Interlocked.Increment(ref _nodes);
    }

    private bool IsCrowdedOut => _memory.Budget!.DataBytes is var limit && limit < _fullBudget.DataBytes && limit - _memory.DataBytes < FreeBytesMin;

    public static GCMemoryInfo LastFullCollection()
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking), background = GC.GetGCMemoryInfo(GCKind.Background);
        return blocking.Index > background.Index ? blocking : background;
    }

    public static void BeginFullCollection() =>
        ThreadPool.UnsafeQueueUserWorkItem(static _ => GC.Collect(OldestGeneration, GCCollectionMode.Forced, blocking: false), null);

    public void Dispose() => Interlocked.Decrement(ref _nodes);

    public void OnPass(TimeSpan now)
    {
        if (_collections != (_collections = GC.CollectionCount(OldestGeneration))) _awaited = (_memory.DataBytes, now);
        if (_awaited is { } awaited && now >= awaited.LookAt) _awaited = TryMeasure(awaited.DataBytes) ? null : awaited with { LookAt = now + ResultInterval };
        if (_rejections != (_rejections = _memory.Rejections) || !IsCrowdedOut) _pause = PauseMin;
        if (now - _forcedAt < _pause || !IsCrowdedOut) return;

        // The application may have released memory, which only a collection reveals. While no writes are rejected, the interval between collections grows.
        (_forcedAt, _pause) = (now, _pause * 2 < PauseMax ? _pause * 2 : PauseMax);
        BeginFullCollection();
    }

    private bool TryMeasure(long dataBytes)
    {
        GCMemoryInfo full = LastFullCollection();
        if (_lastFull == (_lastFull = full.Index)) return false;
        MemoryBudget measured = _fullBudget with
        {
            Bytes = Math.Min(_fullBudget.Bytes, Math.Max(BudgetBytesMin, 2 * FreeBytesUpTo(UsableShare))),
            DataBytes = Math.Clamp(dataBytes + FreeBytesUpTo(DataShare), 0, _fullBudget.DataBytes),
            BufferFactor = _memory.Budget!.BufferFactor,
        };
        if (measured != _memory.Budget) _memory.Budget = measured;
        return true;

        long FreeBytesUpTo(double share) => ((long)(full.TotalAvailableMemoryBytes * share) - full.PromotedBytes) / Volatile.Read(ref _nodes);
    }
}
