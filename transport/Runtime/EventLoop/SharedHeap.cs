using DEngine.Core.Memory;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// Gives a node inside an application the room that is left on the heap, as each full collection finds it. So it refuses data only when the process is about
/// to run out of memory. Loop thread.
/// </summary>
internal sealed class SharedHeap : IDisposable
{
    /// <summary>The rest is for the collector, and for what gathers between two collections.</summary>
    private const double UsableShare = 0.8;

    /// <summary>With less, a write of a usual size may be refused.</summary>
    private const long RoomBytesMin = 2 << 20;

    private const int Oldest = 2;

    private static readonly TimeSpan CollectionPause = TimeSpan.FromSeconds(10);
    private static int _nodes;

    private readonly MemoryKeeper _memory;
    private readonly MemoryBudget _whole;
    private int _collections;
    private long _lastFull;
    private TimeSpan _nextCollectionAt;

    public SharedHeap(MemoryKeeper memory, MemoryBudget whole)
    {
        (_memory, _whole) = (memory, whole);
        Interlocked.Increment(ref _nodes);
    }

    private bool IsCrowdedOut => _memory.Budget!.DataBytes is var limit && limit < _whole.DataBytes && limit - _memory.DataBytes < RoomBytesMin;

    public void Dispose() => Interlocked.Decrement(ref _nodes);

    public void OnPass(TimeSpan now)
    {
        // The application may have let go of its memory, and only a collection shows that.
        if (now >= _nextCollectionAt && IsCrowdedOut)
        {
            _nextCollectionAt = now + CollectionPause;
            ThreadPool.UnsafeQueueUserWorkItem(static _ => GC.Collect(Oldest, GCCollectionMode.Forced, blocking: false), null);
        }

        if (_collections == (_collections = GC.CollectionCount(0))) return;
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking), background = GC.GetGCMemoryInfo(GCKind.Background);
        GCMemoryInfo full = blocking.Index > background.Index ? blocking : background;
        if (_lastFull == (_lastFull = full.Index)) return;
        long room = ((long)(full.TotalAvailableMemoryBytes * UsableShare) - full.PromotedBytes) / Volatile.Read(ref _nodes);
        long dataBytes = Math.Clamp(_memory.DataBytes + room, 0, _whole.DataBytes);
        if (dataBytes != _memory.Budget!.DataBytes) _memory.Budget = _whole with { DataBytes = dataBytes };
    }
}
