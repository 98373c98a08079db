using System.Buffers.Binary;
using System.Numerics;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Snapshots;

/// <summary>Finds a single flipped bit of a snapshot by its checksums.</summary>
internal static class SnapshotRepair
{
    /// <summary>Repairs a header that has a single flipped bit.</summary>
    /// <param name="bytes">The header, which is repaired in place if possible.</param>
    /// <param name="last">The position of the snapshot's last entry.</param>
    /// <param name="checksum">The header's checksum.</param>
    /// <param name="at">The offset of the byte that was wrong.</param>
    public static bool TryRepairHeader(Span<byte> bytes, out LogPosition last, out uint checksum, out int at)
    {
        (last, checksum, at) = (default, 0, -1);
        if (bytes.Length < SnapshotFormat.HeaderBytes) return false;
        uint difference = Crc32C.Compute(bytes[..32]) ^ BinaryPrimitives.ReadUInt32LittleEndian(bytes[32..]);
        if (difference == 0) return false;
        long flip = BitOperations.IsPow2(difference) ? (32 * 8) + BitOperations.TrailingZeroCount(difference) : FlippedBit.Find(32, difference);
        if (flip < 0) return false;
        at = (int)(flip / 8);
        bytes[at] ^= (byte)(1 << (int)(flip % 8));
        return SnapshotFormat.TryReadHeader(bytes, out last, out checksum);
    }

    /// <summary>Returns the number of the flipped bit, counted from the chunk's first byte, or -1 if no single bit explains the checksum difference.</summary>
    public static long FindFlippedBit(int chunkLength, uint difference)
    {
        if (BitOperations.IsPow2(difference)) return (8 * 8) + BitOperations.TrailingZeroCount(difference);

        // The checksum covers the length, the section and the payload, but not the checksum field between them.
        long found = FlippedBit.Find(chunkLength - sizeof(uint), difference);
        return found < 8 * 8 ? found : found + (sizeof(uint) * 8);
    }
}
