namespace DEngine.Server.Running;

/// <summary>
/// Starts a background collection when the heap has grown. Left alone, the runtime lets dead values of a megabyte pile up to several times what is alive. Its
/// own remedy, ConserveMemory, compacts with all threads stopped, which a leader with a large state cannot afford.
/// </summary>
internal sealed class GarbageLimit : IAsyncDisposable
{
    /// <summary>Above the size of the youngest generation, which the project file limits.</summary>
    private const long GrowthMin = 32 << 20;

    private const int Oldest = 2;

    private readonly Timer _timer;
    private long _lowest;

    public GarbageLimit() => _timer = new Timer(_ => Look(), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(50));

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private static long AliveBytes(GCGenerationInfo generation) => generation.SizeAfterBytes - generation.FragmentationAfterBytes;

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
