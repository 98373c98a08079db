using System.Buffers.Binary;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Migration;

/// <summary>
/// Reads a snapshot or backup of format 1. The header and chunks have the current framing, and <see cref="OldContent"/> converts their contents.
/// </summary>
internal static class OldSnapshot
{
    /// <summary>Fills a buffer from an offset, and returns the number of bytes; 0 at the end.</summary>
    public delegate int Source(long offset, Span<byte> buffer);

    /// <summary>Reads a header. Returns false if it is not a valid header of format 1.</summary>
    public static bool TryReadHeader(ReadOnlySpan<byte> bytes, out LogPosition last, out uint checksum)
    {
        (last, checksum) = (default, 0);
        if (bytes.Length < SnapshotFormat.HeaderBytes || !bytes.StartsWith("ENGSNAP1\u0001\0\0\0"u8)) return false;
        last = new LogPosition(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]));
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[32..]);
        return checksum == Crc32C.Compute(bytes[..32]) && last is { Term: > 0, Index: > 0 };
    }

    /// <summary>Durably writes the snapshot in the current format. The same snapshot always produces the same bytes.</summary>
    /// <exception cref="InvalidDataException">
    /// The snapshot is corrupted. The message is a clause that <see cref="DirectoryMigration"/> inserts into its own message.
    /// </exception>
    public static SnapshotId Translate(string name, Source source, OldContent content, SnapshotFiles target)
    {
        byte[] buffer = new byte[64 << 10];
        int count = source(0, buffer);
        if (!TryReadHeader(buffer.AsSpan(0, count), out LogPosition last, out _))
            throw new InvalidDataException($"{name} does not start with a valid header of format version 1");
        target.BeginWrite(last, FeatureLevel.First);
        var verifier = new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> piece) =>
        {
            if (!chunk.IsSound) throw new InvalidDataException($"{name} is corrupted at offset {chunk.Offset}");
            if (chunk.Section != SnapshotSection.End) content.Translate(chunk.Section, piece, target.Write);
        });
        for (long offset = count; count > 0; offset += count = source(offset, buffer)) verifier.Add(buffer.AsSpan(0, count));
        verifier.Complete();
        if (!verifier.IsWhole || !content.HasDigest) throw new InvalidDataException($"{name} cannot be read beyond offset {verifier.Bytes}");
        return target.FinishWrite();
    }
}
