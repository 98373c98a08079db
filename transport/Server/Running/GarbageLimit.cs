using System.Diagnostics;

namespace DEngine.Server.Running;

/// <summary>
/// Starts garbage collections earlier than the runtime would. The youngest generation is sized for heavy load, and would otherwise fill up on an idle node too.
/// The oldest generation is collected in the background when the heap has grown, because the runtime by itself lets dead megabyte-sized values accumulate to
/// several times the live data. The runtime's own remedy, ConserveMemory, compacts with all threads stopped, which a leader with a large state cannot afford.
/// </summary>
internal sealed class GarbageLimit : IDisposable
{
    private const long GrowthMin = 32 << 20;

    private const int Youngest = 0, Oldest = 2;

    /// <summary>
    /// The allocation after which the youngest generation is collected, while it is still in the processor's cache. The collection is postponed while calls in
    /// progress may still use that memory.
    /// </summary>
    private const long YoungBytesMin = 4 << 20;

    /// <summary>
    /// Limits the youngest generation to the available memory divided by this number, which is a third of what the memory budget leaves for garbage.
    /// </summary>
    private const int YoungDivisor = 12;

    /// <summary>
    /// A node that allocates no more than this between two checks is idle. It is then checked less often, because the checks would be a large part of its work.
    /// </summary>
    private const long IdleBytesMax = 256 << 10;

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(50), IdleInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A time that exceeds the duration of a call, even among a thousand concurrent calls.</summary>
    private static readonly TimeSpan CallTime = TimeSpan.FromMilliseconds(250);

    private readonly long _youngBytesMax = Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / YoungDivisor, YoungBytesMin, GrowthMin);
    private readonly PeriodicTimer _timer = new(IdleInterval);
    private long _lowest;

    /// <summary>The collection count, the allocated bytes and the time at the check that noticed the last collection.</summary>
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

                // Memory that was allocated during startup stays alive, so it is no reason to collect.
                if (before == 0) _collected.AllocatedBytes = allocated;
                Check(allocated);
                _timer.Period = allocated - before > IdleBytesMax ? BusyInterval : IdleInterval;
                before = allocated;
            }
        }
        catch (ObjectDisposedException)
        {
            // The node stopped during a check.
        }
    }

    private void Check(long allocated)
    {
        long young = allocated - _collected.AllocatedBytes;
        bool isDue = young >= _youngBytesMax || (young >= YoungBytesMin && Stopwatch.GetElapsedTime(_collected.Timestamp) >= CallTime);
        if (isDue && GC.CollectionCount(Youngest) == _collected.Count) GC.Collect(Youngest, GCCollectionMode.Forced, blocking: false);
        if (GC.CollectionCount(Youngest) == _collected.Count) return;
        CheckOldestGeneration(GC.GetGCMemoryInfo());
        _collected = (GC.CollectionCount(Youngest), allocated, Stopwatch.GetTimestamp());
    }

    /// <summary>
    /// Starts a background collection of the oldest generation if the heap has grown enough. The cost of a collection depends on the live small objects, so if
    /// there are many, the heap may first grow by half of their size.
    /// </summary>
    private void CheckOldestGeneration(GCMemoryInfo last)
    {
        long heap = last.HeapSizeBytes - last.FragmentedBytes;
        _lowest = Math.Min(_lowest, heap);
        if (heap - _lowest < GrowthMin || heap - _lowest < AliveBytes(last.GenerationInfo[Oldest]) / 2)
            return;
        _lowest = heap;
        GC.Collect(Oldest, GCCollectionMode.Forced, blocking: false);
    }
}
