using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Where a node keeps its images.</summary>
/// <param name="Files">Null: in memory alone.</param>
/// <param name="Limits">The simulator's.</param>
internal readonly record struct ImageSpace(IImageFiles? Files, StepLimits Limits = default)
{
    /// <summary>So much of an image stays in memory. A small state can therefore recover even on a disk that is full or damaged.</summary>
    public int HeldBytesMax => Limits.Of(StepLimit.HeldImageBytes, 4 << 20);
}

/// <summary>An <see cref="Snapshots.ISnapshotStorage"/> that also keeps the files of images.</summary>
internal interface IKeepsImages
{
    IImageFiles ImageFiles { get; }
}

/// <summary>The files that hold what does not stay in memory. Any thread may read them; only the snapshots' thread writes and deletes.</summary>
internal interface IImageFiles
{
    /// <summary>Finds the oldest snapshot that ends at or after an entry; null: there is none.</summary>
    /// <exception cref="ImageLostException">It cannot be read.</exception>
    ISnapshotPieces? FindSnapshot(long index);

    /// <exception cref="Persistence.DiskFullException">The disk has no room for the expected bytes.</exception>
    IPieceFile CreateScratch(long expectedBytes);
}

/// <summary>The pieces of the state in one snapshot, from the front.</summary>
internal interface ISnapshotPieces
{
    long LastIndex { get; }

    /// <param name="piece">Valid until the next call. Empty for a chunk that is no part of the state.</param>
    /// <returns>False: the snapshot has no further piece.</returns>
    /// <exception cref="ImageLostException">It is damaged or gone, or cannot be read.</exception>
    bool TryRead(out ReadOnlySpan<byte> piece);
}

/// <summary>Pieces in a file that no start reads.</summary>
internal interface IPieceFile
{
    /// <exception cref="Persistence.DiskFullException">No room.</exception>
    void Append(ReadOnlySpan<byte> piece);

    /// <exception cref="ImageLostException">The piece is damaged, or the file is gone.</exception>
    byte[] Read(int number);

    void Delete();
}

/// <summary>An image cannot be read back. That is no fault of the application's code.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1032", Justification = "Only the engine throws it.")]
internal sealed class ImageLostException(string message, Exception? inner = null) : IOException(message, inner);
