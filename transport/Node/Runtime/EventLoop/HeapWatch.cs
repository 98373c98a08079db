using DEngine.Core.Nodes.Machines;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// Tells a node when the heap has no room for its state machines to grow. A state may take twice the bytes of its snapshot or twenty times, so only a full
/// collection knows. Without a large state machine it starts no collection. Loop thread.
/// </summary>
internal sealed class HeapWatch(MachineKeeper machines)
{
    /// <summary>Above the share at which <see cref="SharedHeap"/> stops the store, so that a full store stops no state machine.</summary>
    private const double FullShare = 0.85;

    /// <summary>A small heap needs more than its share for the commands under way, a snapshot, and the log at a restart.</summary>
    private const long ReserveBytesMin = 20 << 20;

    /// <summary>Garbage alone starts a collection only when it has taken this part of the heap since the last one.</summary>
    private const int GrowthShare = 32;

    /// <summary>From a quarter of the heap on, states are measured anew whenever this part of the heap has been added.</summary>
    private const int MeasureShare = 16;

    /// <summary>A heap that was full has room again when this part of it has come free.</summary>
    private const int ReliefShare = 16;

    /// <summary>While the heap is full, collections take at most this part of the time.</summary>
    private const int TimeShare = 10;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10), PauseMin = TimeSpan.FromSeconds(1);

    private readonly long _heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    private int _collections;

    /// <summary>Of the heap after the last collection of any kind, with the garbage of older generations.</summary>
    private long _usedBytes;
    private long _usedBytesAtMeasure;
    private long _lastFull;
    private TimeSpan _lookAt;
    private TimeSpan _collectAgainAt;

    /// <summary>When the collection was asked for whose result is awaited.</summary>
    private TimeSpan? _askedAt;

    private long FullBytes => Math.Clamp(_heapBytes - ReserveBytesMin, _heapBytes / 2, (long)(_heapBytes * FullShare));

    public void OnPass(TimeSpan now)
    {
        if (_collections != (_collections = GC.CollectionCount(0))) OnCollection();
        else if (now < _lookAt) return;
        _lookAt = now + LookInterval;
        if (!machines.MayHaveLargeState(_heapBytes))
        {
            machines.FullHeapBytes = 0;
            return;
        }

        GCMemoryInfo full = SharedHeap.LastFullCollection();
        if (_lastFull != (_lastFull = full.Index))
        {
            _collectAgainAt = now + TimeSpan.FromTicks(Math.Max(PauseMin.Ticks, TimeShare * (now - (_askedAt ?? now)).Ticks));
            (_askedAt, _usedBytes) = (null, UsedAfter(GC.GetGCMemoryInfo()));
        }

        // A snapshot frees the log in memory, and that alone must not end the refusals.
        bool isFull = full.PromotedBytes > FullBytes - (machines.FullHeapBytes > 0 ? _heapBytes / ReliefShare : 0);
        machines.FullHeapBytes = isFull ? _heapBytes : 0;

        // Only a collection shows that a state has shrunk, or how much of a heap that looks full is garbage.
        if (_askedAt is not null || !(isFull ? now >= _collectAgainAt : _usedBytes > Math.Max(FullBytes, UsedAfter(full) + (_heapBytes / GrowthShare)))) return;
        _askedAt = now;
        SharedHeap.BeginFullCollection();
    }

    private static long UsedAfter(in GCMemoryInfo collection) => collection.HeapSizeBytes - collection.FragmentedBytes;

    private void OnCollection()
    {
        _usedBytes = UsedAfter(GC.GetGCMemoryInfo());
        _usedBytesAtMeasure = Math.Min(_usedBytesAtMeasure, _usedBytes);
        if (_usedBytes < Math.Max(_heapBytes / 4, _usedBytesAtMeasure + (_heapBytes / MeasureShare))) return;
        _usedBytesAtMeasure = _usedBytes;
        machines.MeasureSmallStates(_heapBytes);
    }
}
