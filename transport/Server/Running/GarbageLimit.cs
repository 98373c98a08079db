using System.Diagnostics;

namespace DEngine.Server.Running;

/// <summary>
/// Starts collections earlier than the runtime would. The youngest generation is large for the sake of heavy load, and would else fill up at rest too. The oldest
/// is collected in the background when the heap has grown. Left alone, the runtime lets dead values of a megabyte pile up to several times what is alive. Its
/// own remedy, ConserveMemory, compacts with all threads stopped, which a leader with a large state cannot afford.
/// </summary>
internal sealed class GarbageLimit : IDisposable
{
    private const long GrowthMin = 32 << 20;

    private const int Youngest = 0, Oldest = 2;

    /// <summary>So much is collected while it is still in the processor's cache, unless open calls may still use it.</summary>
    private const long YoungBytesMin = 4 << 20;

    /// <summary>The youngest generation has at most this share of the heap: a third of what the memory budget leaves for garbage.</summary>
    private const int YoungShare = 12;

    /// <summary>A node that allocates less between two looks is at rest, where each look would be a good part of its work.</summary>
    private const long RestBytesMax = 256 << 10;

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(50), RestInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Longer than a call is open, also among a thousand others.</summary>
    private static readonly TimeSpan CallTime = TimeSpan.FromMilliseconds(250);

    private readonly long _youngBytesMax = Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / YoungShare, YoungBytesMin, GrowthMin);
    private readonly PeriodicTimer _timer = new(RestInterval);
    private long _lowest;

    /// <summary>As of the look that has noticed the last collection.</summary>
    private (int Count, long AllocatedBytes, long Timestamp) _collected;

    public GarbageLimit() => _ = RunAsync();

    public void Dispose() => _timer.Dispose();

    private static long AliveBytes(GCGenerationInfo generation) => generation.SizeAfterBytes - generation.FragmentationAfterBytes;

    private async Task RunAsync()
    {
        try
        {
            for (long before = 0; await _timer.WaitForNextTickAsync().ConfigureAwait(false);)
            {
                long allocated = GC.GetTotalAllocatedBytes();

                // What the start has allocated stays alive, and is no reason to collect.
                if (before == 0) _collected.AllocatedBytes = allocated;
                Look(allocated);
                _timer.Period = allocated - before > RestBytesMax ? BusyInterval : RestInterval;
                before = allocated;
            }
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped during a look.
        }
    }

    private void Look(long allocated)
    {
        long young = allocated - _collected.AllocatedBytes;
        bool isDue = young >= _youngBytesMax || (young >= YoungBytesMin && Stopwatch.GetElapsedTime(_collected.Timestamp) >= CallTime);
        if (isDue && GC.CollectionCount(Youngest) == _collected.Count) GC.Collect(Youngest, GCCollectionMode.Forced, blocking: false);
        if (GC.CollectionCount(Youngest) == _collected.Count) return;
        LookAtOldest(GC.GetGCMemoryInfo());
        _collected = (GC.CollectionCount(Youngest), allocated, Stopwatch.GetTimestamp());
    }

    /// <summary>A collection costs by the small objects that are alive, so with many of those the heap may grow by half as much.</summary>
    private void LookAtOldest(GCMemoryInfo last)
    {
        long heap = last.HeapSizeBytes - last.FragmentedBytes;
        _lowest = Math.Min(_lowest, heap);
        if (heap - _lowest < GrowthMin || heap - _lowest < AliveBytes(last.GenerationInfo[Oldest]) / 2)
            return;
        _lowest = heap;
        GC.Collect(Oldest, GCCollectionMode.Forced, blocking: false);
    }
}
