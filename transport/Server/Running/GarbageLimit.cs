namespace DEngine.Server.Running;

/// <summary>
/// Starts a background collection when the heap has grown. Left alone, the runtime lets dead values of a megabyte pile up to several times what is alive. Its
/// own remedy, ConserveMemory, compacts with all threads stopped, which a leader with a large state cannot afford.
/// </summary>
internal sealed class GarbageLimit : IDisposable
{
    /// <summary>Above the size of the youngest generation, which the project file limits.</summary>
    private const long GrowthMin = 32 << 20;

    private const int Oldest = 2;

    /// <summary>A node that allocates less between two looks is at rest, where each look would be a good part of its work.</summary>
    private const long RestBytesMax = 256 << 10;

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(50), RestInterval = TimeSpan.FromMilliseconds(500);

    private readonly PeriodicTimer _timer = new(RestInterval);
    private long _lowest;

    public GarbageLimit() => _ = RunAsync();

    public void Dispose() => _timer.Dispose();

    private static long AliveBytes(GCGenerationInfo generation) => generation.SizeAfterBytes - generation.FragmentationAfterBytes;

    private async Task RunAsync()
    {
        try
        {
            for (long before = 0; await _timer.WaitForNextTickAsync().ConfigureAwait(false);)
            {
                Look();
                long allocated = GC.GetTotalAllocatedBytes();
                _timer.Period = allocated - before > RestBytesMax ? BusyInterval : RestInterval;
                before = allocated;
            }
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped during a look.
        }
    }

    /// <summary>A collection costs by the small objects that are alive, so with many of those the heap may grow by half as much.</summary>
    private void Look()
    {
        long heap = GC.GetTotalMemory(forceFullCollection: false);
        _lowest = Math.Min(_lowest, heap);
        if (heap - _lowest < GrowthMin || heap - _lowest < AliveBytes(GC.GetGCMemoryInfo().GenerationInfo[Oldest]) / 2)
            return;
        _lowest = heap;
        GC.Collect(Oldest, GCCollectionMode.Forced, blocking: false);
    }
}
