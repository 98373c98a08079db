using System.Buffers;
using System.Buffers.Binary;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Encodes a snapshot in the file format (docs/internals/snapshot-format.md) for any destination, such as a backup or a connection. Call <see cref="Begin"/>,
/// then <see cref="Write"/> any number of times, and then <see cref="End"/>. Use it from one thread at a time.
/// </summary>
/// <param name="last">The position of the last entry that the snapshot includes.</param>
/// <param name="level">The feature level that a reader must support.</param>
internal sealed class SnapshotEncoder(LogPosition last, FeatureLevel level = default)
{
    private uint _checksum;
    private long _chunks;

    /// <summary>Bytes written so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>Gets the ID of the snapshot. It is meaningful only after <see cref="End"/>.</summary>
    public SnapshotId Id => new(last, Bytes, _checksum);

    /// <summary>Writes the header.</summary>
    public void Begin(IBufferWriter<byte> output)
    {
        ArgumentNullException.ThrowIfNull(output);
        _checksum = SnapshotFormat.WriteHeader(output.GetSpan(SnapshotFormat.HeaderBytes)[..SnapshotFormat.HeaderBytes], last, level);
        output.Advance(SnapshotFormat.HeaderBytes);
        Bytes = SnapshotFormat.HeaderBytes;
    }

    /// <summary>Copies a piece to the output as a chunk.</summary>
    public void Write(IBufferWriter<byte> output, SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        ArgumentNullException.ThrowIfNull(output);
        Invariant.Holds(piece.Length <= SnapshotFormat.ChunkBytesMax, "a snapshot piece does not exceed the size that readers accept", piece.Length, section);
        int length = SnapshotFormat.ChunkHeaderBytes + piece.Length;
        Span<byte> chunk = output.GetSpan(length)[..length];
        piece.CopyTo(chunk[SnapshotFormat.ChunkHeaderBytes..]);
        _checksum = SnapshotFormat.WriteChunkHeader(chunk, section, _checksum);
        output.Advance(length);
        Bytes += length;
        _chunks++;
    }

    /// <summary>Writes the end marker, after which nothing may be written.</summary>
    public void End(IBufferWriter<byte> output)
    {
        Span<byte> count = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(count, _chunks);
        Write(output, SnapshotSection.End, count);
    }
}
