using System.Buffers.Binary;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Defines the format of a snapshot file (docs/internals/snapshot-format.md): a header followed by chunks. Each chunk's checksum is chained from the previous
/// one, so a chunk that is in the wrong place or belongs to another snapshot is rejected.
/// </summary>
internal static class SnapshotFormat
{
    public const int HeaderBytes = 36;
    public const int ChunkHeaderBytes = 12;
    public const int EndBytes = ChunkHeaderBytes + 8;
    public const uint Version = 2;

    /// <summary>
    /// The maximum payload size of a chunk that a reader accepts. It is far larger than the usual piece, but small enough for a reader to allocate.
    /// </summary>
    public const int ChunkBytesMax = 64 << 20;

    private const ulong Magic = 0x3150_414E_5347_4E45; // "ENGSNAP1", little-endian

    /// <summary>Writes the header, and returns its checksum, from which the first chunk's checksum is chained.</summary>
    public static uint WriteHeader(Span<byte> target, LogPosition last, FeatureLevel level = default)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], Version);
        BinaryPrimitives.WriteUInt32LittleEndian(target[12..], level.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], last.Index);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], last.Term);
        uint checksum = Crc32C.Compute(target[..32]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[32..], checksum);
        return checksum;
    }

    /// <summary>Reads a header. Returns false if the bytes are not a valid header.</summary>
    /// <exception cref="InvalidDataException">The header is intact, but has a format version or feature level that this release does not support.</exception>
    public static bool TryReadHeader(ReadOnlySpan<byte> bytes, out LogPosition last, out uint checksum)
    {
        last = default;
        checksum = 0;
        if (bytes.Length < HeaderBytes || BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic) return false;
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[32..]);
        if (Crc32C.Compute(bytes[..32]) != checksum) return false;
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version != Version)
            throw new InvalidDataException($"Unsupported snapshot format version {version} (expected {Version}). Use the DEngine version that wrote it.");
        FeatureLevel level = LevelIn(bytes);
        if (level.IsNewer) throw new InvalidDataException(level.Refusal("The snapshot"));
        last = new LogPosition(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]));
        return last is { Term: > 0, Index: > 0 };
    }

    internal static FeatureLevel LevelIn(ReadOnlySpan<byte> header) => FeatureLevel.From(BinaryPrimitives.ReadUInt16LittleEndian(header[12..]));

    /// <summary>Writes the header of a chunk whose payload is already in place after it, and returns the chunk's checksum.</summary>
    public static uint WriteChunkHeader(Span<byte> chunk, SnapshotSection section, uint previous)
    {
        BinaryPrimitives.WriteInt32LittleEndian(chunk, chunk.Length - ChunkHeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk[4..], (uint)section);
        uint checksum = ChecksumOf(chunk, previous);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk[8..], checksum);
        return checksum;
    }

    /// <summary>Returns the payload length that a chunk's header specifies.</summary>
    public static int LengthOf(ReadOnlySpan<byte> chunk) => BinaryPrimitives.ReadInt32LittleEndian(chunk);

    public static SnapshotSection SectionOf(ReadOnlySpan<byte> chunk) => (SnapshotSection)BinaryPrimitives.ReadUInt32LittleEndian(chunk[4..]);

    public static uint ChecksumIn(ReadOnlySpan<byte> chunk) => BinaryPrimitives.ReadUInt32LittleEndian(chunk[8..]);

    /// <summary>Computes the checksum of a chunk's length, section and payload, chained from the previous chunk's checksum.</summary>
    public static uint ChecksumOf(ReadOnlySpan<byte> chunk, uint previous) => Crc32C.Compute(chunk[ChunkHeaderBytes..], Crc32C.Compute(chunk[..8], previous));
}
