using System.Buffers.Binary;
using System.Numerics;
using DEngine.Core.Log;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Wal.Format;

/// <summary>
/// The first block of a segment (docs/internals/wal-format.md), which records the state of the log when the segment was created. Everything before it was
/// durable by then.
/// </summary>
/// <param name="Sequence">Number of the segment, from 1.</param>
/// <param name="NextIndex">Index that the next appended entry would have had.</param>
/// <param name="HardState">Term and vote.</param>
/// <param name="PreviousChecksum">Checksum of the last record of the segment before; the first record here is chained to it.</param>
/// <param name="PreviousEnd">Where the records of the segment before end, in bytes; 0 for the first segment.</param>
/// <param name="Incarnation">The node's durability mode and recovery reason when the segment was created.</param>
/// <param name="Owner">The identity of the directory that the log belongs to, or none if it is unknown.</param>
/// <param name="GuessedAt">
/// If the header was corrupted and has been rebuilt, the address at which the log ended at that time (<see cref="LogAddress.Packed"/>), and otherwise 0. A
/// rebuilt header is only a guess: it has the index, term and vote that the replay knew then, which may differ from the original ones.
/// </param>
/// <param name="IsRecycled">Whether the file still holds records from its previous use after the records of this segment.</param>
internal readonly record struct SegmentHeader(
    long Sequence, long NextIndex, HardState HardState, uint PreviousChecksum, long PreviousEnd, LogIncarnation Incarnation, bool IsRecycled,
    NodeIdentity Owner = default, long GuessedAt = 0)
{
    /// <summary>One sector, so that a power loss while a recycled file gets its header leaves the old one or the new one.</summary>
    public const int Bytes = 512;

    public const uint Version = 3;

    private const ulong Magic = 0x314C_4157_474E_4544; // "DENGWAL1", little-endian
    private const uint RecycledFlag = 1;
    private const uint GuessFlag = 2;

    public bool IsGuess => GuessedAt != 0;

    public void Write(Span<byte> target)
    {
        target[..Bytes].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(target, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(target[12..], Version);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], NextIndex);
        BinaryPrimitives.WriteInt64LittleEndian(target[32..], HardState.Term);
        BinaryPrimitives.WriteUInt32LittleEndian(target[40..], HardState.VotedFor.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[44..], PreviousChecksum);
        BinaryPrimitives.WriteInt64LittleEndian(target[48..], PreviousEnd);
        BinaryPrimitives.WriteUInt32LittleEndian(target[56..], (IsRecycled ? RecycledFlag : 0) | (IsGuess ? GuessFlag : 0));
        target[60] = (byte)Incarnation.Recovery;
        BinaryPrimitives.WriteInt64LittleEndian(target[64..], Incarnation.BootId);
        BinaryPrimitives.WriteUInt64LittleEndian(target[72..], Owner.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[80..], GuessedAt);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], ChecksumOf(target));
    }

    /// <summary>Reads a header. Returns false if the bytes are not a header with a valid checksum.</summary>
    /// <exception cref="IOException">The header is intact, but has a version that this release does not support.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out SegmentHeader header)
    {
        header = default;
        if (bytes.Length < Bytes || BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic) return false;
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != ChecksumOf(bytes)) return false;
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]);
        if (version != Version)
            throw new IOException($"The log has format version {version}, but this release reads only version {Version}. Use the DEngine release that wrote "
                + "the log.");
        var votedFor = new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(bytes[40..]));
        header = new SegmentHeader(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]),
            new HardState(BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]), votedFor),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[44..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[48..]),
            new LogIncarnation(BinaryPrimitives.ReadInt64LittleEndian(bytes[64..]), (RecoveryReason)bytes[60]),
            (BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]) & RecycledFlag) != 0,
            new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(bytes[72..])),

            // Earlier versions did not record the address.
            (BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]) & GuessFlag) == 0 ? 0 : Math.Max(1, BinaryPrimitives.ReadInt64LittleEndian(bytes[80..])));
        return true;
    }

    /// <summary>Repairs a header that has one flipped bit.</summary>
    /// <param name="bytes">The header's bytes, which are repaired in place if possible.</param>
    /// <param name="header">The repaired header.</param>
    /// <param name="at">The offset of the byte that was wrong.</param>
    public static bool TryRepair(Span<byte> bytes, out SegmentHeader header, out int at)
    {
        header = default;
        at = 0;
        if (bytes.Length < Bytes) return false;
        ulong magic = BinaryPrimitives.ReadUInt64LittleEndian(bytes) ^ Magic;
        uint difference = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) ^ ChecksumOf(bytes);
        long flip = (magic, difference) switch
        {
            (not 0, 0) when BitOperations.IsPow2(magic) => BitOperations.TrailingZeroCount(magic),
            (0, not 0) when BitOperations.IsPow2(difference) => 64 + BitOperations.TrailingZeroCount(difference),
            (0, not 0) when FlippedBit.Find(Bytes - 12, difference) is >= 0 and long found => 96 + found,
            _ => -1,
        };
        if (flip < 0) return false;
        at = (int)(flip / 8);
        bytes[at] ^= (byte)(1 << (int)(flip % 8));
        return TryRead(bytes, out header);
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> block) => Crc32C.Compute(block[12..Bytes]);
}
