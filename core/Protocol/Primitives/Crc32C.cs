using System.Buffers.Binary;
using System.Numerics;

namespace DEngine.Protocol.Primitives;

/// <summary>
/// Computes CRC-32C (Castagnoli; RFC 3720 appendix B.4). It detects every error within 32 consecutive bits, and any one to three flipped bits in less than 256
/// MiB. Thread-safe.
/// </summary>
internal static class Crc32C
{
    /// <summary>
    /// Checksum of <paramref name="data"/>. Incremental: <c>Compute(b, Compute(a))</c> is the checksum of a followed by b.
    /// </summary>
    /// <param name="data">The bytes to checksum. If they are empty, the result is <paramref name="seed"/>.</param>
    /// <param name="seed">The checksum of the preceding bytes, or 0 at the start.</param>
    public static uint Compute(ReadOnlySpan<byte> data, uint seed = 0)
    {
        uint crc = ~seed;
        while (data.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(data));
            data = data[sizeof(ulong)..];
        }

        if (data.Length >= sizeof(uint))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt32LittleEndian(data));
            data = data[sizeof(uint)..];
        }

        foreach (byte next in data) crc = BitOperations.Crc32C(crc, next);
        return ~crc;
    }
}
