using DEngine.Core.DiskSpace;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// The sizes of a paged store. None of them affects a reply, a digest or what a peer is sent, except for <see cref="PieceBytes"/>, which is the same on all
/// members.
/// </summary>
internal sealed record PageOptions
{
    /// <summary>The size of a page in a small store. The pages of a large store are up to eight times as large, to limit the number of files.</summary>
    public int PageBytes { get; init; } = 4 << 20;

    /// <summary>The size of the cache for values that are on disk.</summary>
    public long CacheBytes { get; init; } = 32 << 20;

    /// <summary>The amount of dead bytes that is never worth cleaning.</summary>
    public long DeadBytesMin { get; init; } = 16 << 20;

    /// <inheritdoc cref="Snapshots.SnapshotFiles.PortionBytes"/>
    public int PortionBytes { get; init; } = 4 << 20;

    /// <summary>The disk space that saves and scratch files leave free.</summary>
    public DiskFloors Floors { get; init; } = new(DiskFloors.DefaultReserveBytes);

    /// <inheritdoc cref="KeyValueStore.PieceBytes"/>
    public int PieceBytes { get; init; } = KeyValueStore.PieceBytes;

    public NodeFill Fill { get; init; } = NodeFill.Default;

    /// <summary>Returns the size of a new page in a store of the given size.</summary>
    public long PageBytesFor(long storeBytes) => Math.Clamp(storeBytes / 512, PageBytes, 8L * PageBytes);
}
