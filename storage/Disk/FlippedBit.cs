using System.Numerics;

namespace DEngine.Storage.Disk;

/// <summary>
/// Finds a single flipped bit in bytes whose correct CRC-32C is known. The checksum is linear, so each bit causes its own difference, which is unique for data
/// shorter than 2^31 bits. Other corruption looks like a single flipped bit in about one of 2^32 / bits cases.
/// </summary>
internal static class FlippedBit
{
    /// <summary>Returns the position of the bit, counted in bits from the first byte, or -1 if no single bit explains the difference.</summary>
    /// <param name="length">The number of bytes that the checksum covers.</param>
    /// <param name="difference">The actual checksum XOR the expected checksum. It must not be 0.</param>
    public static long Find(int length, uint difference)
    {
        // Start with the effect of each bit of the last byte on the checksum. Each step toward the front appends one more zero byte.
        Span<uint> left = stackalloc uint[8];
        for (int bit = 0; bit < 8; bit++) left[bit] = BitOperations.Crc32C(0, (byte)(1 << bit));
        for (long at = length - 1; at >= 0; at--)
        {
            for (int bit = 0; bit < 8; bit++)
            {
                if (left[bit] == difference) return (at * 8) + bit;
                left[bit] = BitOperations.Crc32C(left[bit], (byte)0);
            }
        }

        return -1;
    }
}
