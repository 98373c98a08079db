using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>Where a node keeps its images, which are the serialized states of its state machines.</summary>
/// <param name="Files">The files that hold images, or null if images are kept only in memory.</param>
/// <param name="Limits">Limits that the simulator overrides.</param>
internal readonly record struct ImageSpace(IImageFiles? Files, StepLimits Limits = default)
{
    /// <summary>
    /// The maximum number of bytes of an image that stay in memory. A small state can therefore recover even if the disk is full or corrupted.
    /// </summary>
    public int HeldBytesMax => Limits.Of(StepLimit.HeldImageBytes, 4 << 20);
}

/// <summary>An <see cref="Snapshots.ISnapshotStorage"/> that also keeps the files of images.</summary>
internal interface IImageFileProvider
{
    IImageFiles ImageFiles { get; }
}

/// <summary>
/// The files that hold the parts of images that do not stay in memory. Any thread may read them, but only the snapshot thread writes and deletes them.
/// </summary>
internal interface IImageFiles
{
    /// <summary>Returns the oldest snapshot that ends at or after an entry, or null if there is none.</summary>
    /// <exception cref="ImageLostException">The snapshot cannot be read.</exception>
    ISnapshotPieces? FindSnapshot(long index);

    /// <exception cref="Persistence.DiskFullException">The disk does not have enough free space for the expected bytes.</exception>
    IPieceFile CreateScratch(long expectedBytes);
}

/// <summary>Reads the pieces of the state in one snapshot, from the beginning.</summary>
internal interface ISnapshotPieces
{
    long LastIndex { get; }

    /// <param name="piece">The next piece, which is valid until the next call. It is empty for a chunk that is not part of the state.</param>
    /// <returns>False if the snapshot has no more pieces.</returns>
    /// <exception cref="ImageLostException">The snapshot is corrupted, has been deleted, or cannot be read.</exception>
    bool TryRead(out ReadOnlySpan<byte> piece);
}

/// <summary>A scratch file of pieces. It is never read at startup.</summary>
internal interface IPieceFile
{
    /// <exception cref="Persistence.DiskFullException">The disk is full.</exception>
    void Append(ReadOnlySpan<byte> piece);

    /// <exception cref="ImageLostException">The piece is corrupted, or the file has been deleted.</exception>
    byte[] Read(int number);

    void Delete();
}

/// <summary>Thrown when an image cannot be read back. This is not a fault in the application's code.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1032", Justification = "Only the engine throws it.")]
internal sealed class ImageLostException(string message, Exception? inner = null) : IOException(message, inner);
