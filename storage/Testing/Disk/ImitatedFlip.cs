using System.Numerics;
using DEngine.Protocol.Primitives;

namespace DEngine.Testing.Disk;

/// <summary>
/// Creates corruption that CRC-32C cannot distinguish from a single flipped bit elsewhere. Random corruption of n checksummed bits does this once in 2^32 / n
/// cases. Used by tests and the simulator.
/// </summary>
internal static class ImitatedFlip
{
    private const int FreeBytes = 4;

    /// <summary>Corrupts a range of bytes. The last four are chosen so that the checksum changes as if only one bit had been flipped.</summary>
    /// <param name="covered">The bytes that the checksum covers, in the order in which it covers them.</param>
    /// <param name="from">The offset of the first byte to corrupt.</param>
    /// <param name="count">The number of bytes to corrupt, at least 5.</param>
    /// <param name="flip">The bit that appears to have been flipped, counted from the first byte. It must be outside the corrupted range.</param>
    /// <param name="random">The source of the random bytes.</param>
    public static void Apply(Span<byte> covered, int from, int count, long flip, ref DeterministicRandom random)
    {
        bool isInside = flip / 8 >= from && flip / 8 < from + count;
        Invariant.Holds(count > FreeBytes && from + count <= covered.Length && !isInside, "what imitates a flipped bit lies elsewhere", from, flip);
        int free = from + count - FreeBytes;
        byte[] garbage = new byte[count - FreeBytes];
        for (int i = 0; i < garbage.Length; i++) garbage[i] = (byte)random.Between(1, 256);
        uint wanted = Shift(BitOperations.Crc32C(0, (byte)(1 << (int)(flip % 8))), covered.Length - 1 - (flip / 8));
        uint given = 0;
        foreach (byte value in garbage) given = BitOperations.Crc32C(given, value);
        uint rest = Solve(wanted ^ Shift(given, covered.Length - free), covered.Length - free);
        for (int i = 0; i < garbage.Length; i++) covered[from + i] ^= garbage[i];
        for (int i = 0; i < FreeBytes; i++) covered[free + i] ^= (byte)(rest >> (8 * i));
    }

    /// <summary>
    /// Returns which of the 32 bits that start the given number of bytes before the end must be flipped to produce a checksum difference. The checksum is
    /// linear, and each combination of these bits gives a different result.
    /// </summary>
    private static uint Solve(uint difference, int bytesFromFirst)
    {
        Span<uint> rows = stackalloc uint[32];
        Span<uint> made = stackalloc uint[32];
        for (int bit = 0; bit < 32; bit++)
        {
            uint row = Shift(BitOperations.Crc32C(0, (byte)(1 << (bit % 8))), bytesFromFirst - 1 - (bit / 8));
            uint from = 1u << bit;
            while (row != 0)
            {
                int top = BitOperations.Log2(row);
                if (rows[top] == 0)
                {
                    (rows[top], made[top]) = (row, from);
                    break;
                }

                row ^= rows[top];
                from ^= made[top];
            }
        }

        uint found = 0;
        while (difference != 0)
        {
            int top = BitOperations.Log2(difference);
            difference ^= rows[top];
            found ^= made[top];
        }

        return found;
    }

    /// <summary>Returns what a checksum difference becomes after the given number of further bytes.</summary>
    private static uint Shift(uint difference, long bytes)
    {
        for (; bytes > 0; bytes--) difference = BitOperations.Crc32C(difference, (byte)0);
        return difference;
    }
}
