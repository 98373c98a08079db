using DEngine.Core.DiskSpace;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Storage.Pages;

namespace DEngine.Simulation.Plans;

/// <summary>The settings of a run's paged store, whose pages and cache hold only a few values.</summary>
/// <param name="PageBytes">The capacity of a page in bytes, or 0 if the stores are in memory.</param>
/// <param name="CacheBytes">The size in bytes of the in-memory cache of values that are stored in pages.</param>
/// <param name="InMemory">The probability that a node starts with pages turned off, and so has to load the contents of its existing pages.</param>
internal readonly record struct PagePlan(int PageBytes, int CacheBytes, double InMemory)
{
    /// <summary>The size, in bytes, of the pieces in which every store writes its snapshots.</summary>
    public const int PieceBytes = 128;

    /// <summary>
    /// Whether a received state is always stored as pages and a checkpoint. Otherwise that happens only on a disk that cannot hold the state twice.
    /// </summary>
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
