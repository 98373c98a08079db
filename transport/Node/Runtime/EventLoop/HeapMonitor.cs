using DEngine.Core.Nodes.Machines;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// Notifies a node when the heap has no space left for its state machines to grow. A state may take twice or twenty times the size of its snapshot, so only a
/// full garbage collection can measure it. No collection is started unless a state machine may be large. Use it only on the event loop.
/// </summary>
internal sealed class HeapMonitor(MachineManager machines)
{
    /// <summary>
    /// The fraction at which the heap counts as full. It is above the fraction at which <see cref="SharedHeap"/> stops the store from growing, so that a full
    /// store does not stop any state machine.
    /// </summary>
    private const double FullShare = 0.85;

    /// <summary>
    /// The minimum reserve. A small heap needs more than its proportional reserve for the commands in progress, a snapshot, and the log at a restart.
    /// </summary>
    private const long ReserveBytesMin = 20 << 20;

    /// <summary>Garbage alone triggers a collection only when usage has grown by 1/N of the heap since the last full collection.</summary>
    private const int GrowthDivisor = 32;

    /// <summary>Once a quarter of the heap is in use, states are measured again whenever usage has grown by 1/N of the heap.</summary>
    private const int MeasureDivisor = 16;

    /// <summary>A full heap stops counting as full when its live data is 1/N of the heap below the threshold.</summary>
    private const int ReliefDivisor = 16;

    /// <summary>While the heap is full, collections take at most 1/N of the time.</summary>
    private const int TimeDivisor = 10;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(10), PauseMin = TimeSpan.FromSeconds(1);

    private readonly long _heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    private int _collections;

    /// <summary>The heap usage after the last collection of any kind, including the garbage in older generations.</summary>
    private long _usedBytes;
    private long _usedBytesAtMeasure;
    private long _lastFull;
    private TimeSpan _checkAt;
    private TimeSpan _collectAgainAt;

    /// <summary>When the pending collection was requested, or null if none is pending.</summary>
    private TimeSpan? _askedAt;

    private long FullBytes => Math.Clamp(_heapBytes - ReserveBytesMin, _heapBytes / 2, (long)(_heapBytes * FullShare));

    public void OnPass(TimeSpan now)
    {
        if (_collections != (_collections = GC.CollectionCount(0))) OnCollection();
        else if (now < _checkAt) return;
        _checkAt = now + CheckInterval;
        if (!machines.MayHaveLargeState(_heapBytes))
        {
            machines.FullHeapBytes = 0;
            return;
        }

        GCMemoryInfo full = SharedHeap.LastFullCollection();
        if (_lastFull != (_lastFull = full.Index))
        {
            _collectAgainAt = now + TimeSpan.FromTicks(Math.Max(PauseMin.Ticks, TimeDivisor * (now - (_askedAt ?? now)).Ticks));
            (_askedAt, _usedBytes) = (null, UsedAfter(GC.GetGCMemoryInfo()));
        }

        // A full heap stays full until its live data is well below the threshold. A snapshot frees the in-memory log, and that alone must not
        // make the node accept commands again.
        bool isFull = full.PromotedBytes > FullBytes - (machines.FullHeapBytes > 0 ? _heapBytes / ReliefDivisor : 0);
        machines.FullHeapBytes = isFull ? _heapBytes : 0;

        // Only a collection shows that a state has shrunk, or how much of a heap that looks full is garbage.
        if (_askedAt is not null || !(isFull ? now >= _collectAgainAt : _usedBytes > Math.Max(FullBytes, UsedAfter(full) + (_heapBytes / GrowthDivisor))))
            return;
        _askedAt = now;
        SharedHeap.BeginFullCollection();
    }

    private static long UsedAfter(in GCMemoryInfo collection) => collection.HeapSizeBytes - collection.FragmentedBytes;

    private void OnCollection()
    {
        _usedBytes = UsedAfter(GC.GetGCMemoryInfo());
        _usedBytesAtMeasure = Math.Min(_usedBytesAtMeasure, _usedBytes);
        if (_usedBytes < Math.Max(_heapBytes / 4, _usedBytesAtMeasure + (_heapBytes / MeasureDivisor))) return;
        _usedBytesAtMeasure = _usedBytes;
        machines.MeasureSmallStates(_heapBytes);
    }
}
