using DEngine.Core.DiskSpace;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Pages;

namespace DEngine.Simulation.Plans;

/// <summary>The paged store of a run, with pages and a cache of a few values.</summary>
/// <param name="PageBytes">What a page holds; 0: the stores are in memory.</param>
/// <param name="CacheBytes">Of values that are in pages and in memory.</param>
/// <param name="InMemory">That a start is configured without pages, and so has to take over what they hold.</param>
internal readonly record struct PagePlan(int PageBytes, int CacheBytes, double InMemory)
{
    /// <summary>Of every store's snapshots.</summary>
    public const int PieceBytes = 128;

    /// <summary>A received state always becomes pages and a checkpoint, as it otherwise does only on a disk that cannot hold it twice.</summary>
    public bool PrefersPages { get; init; }

    public PageOptions ToOptions(DiskPlan disk, NodeFill fill) => new()
    {
        PageBytes = Math.Max(PageBytes, 1),
        CacheBytes = CacheBytes,
        DeadBytesMin = 2L * PageBytes,
        PortionBytes = (int)disk.PortionBytes,
        Floors = new DiskFloors(disk.ReserveBytes),
        PieceBytes = PieceBytes,
        Fill = fill,
    };
}
