using DEngine.Core.DiskSpace;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>The sizes of a paged store. None changes a reply, a digest or what a peer is sent, but for <see cref="PieceBytes"/>, which all members share.</summary>
internal sealed record PageOptions
{
    /// <summary>What a page of a small store holds. Those of a large store are up to eight times that, so that there are not too many files.</summary>
    public int PageBytes { get; init; } = 4 << 20;

    /// <summary>Of values that are on disk and also in memory.</summary>
    public long CacheBytes { get; init; } = 32 << 20;

    /// <summary>Dead bytes that are never worth cleaning.</summary>
    public long DeadBytesMin { get; init; } = 16 << 20;

    /// <inheritdoc cref="Snapshots.SnapshotFiles.PortionBytes"/>
    public int PortionBytes { get; init; } = 4 << 20;

    /// <summary>What saves and scratch files leave free.</summary>
    public DiskFloors Floors { get; init; } = new(DiskFloors.DefaultReserveBytes);

    /// <inheritdoc cref="KeyValueStore.PieceBytes"/>
    public int PieceBytes { get; init; } = KeyValueStore.PieceBytes;

    public NodeFill Fill { get; init; } = NodeFill.Default;

    /// <summary>What a new page holds in a store of so many bytes.</summary>
    public long PageBytesBeside(long storeBytes) => Math.Clamp(storeBytes / 512, PageBytes, 8L * PageBytes);
}
