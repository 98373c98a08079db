using System.Buffers.Binary;
using static System.Numerics.BitOperations;

namespace DEngine.Etcd.Services;

/// <summary>SHA-256 (FIPS 180-4) for a machine without OpenSSL. It is used only for the checksum that etcd clients expect after a snapshot.</summary>
internal sealed class PortableSha256
{
    private const int BlockBytes = 64, Rounds = 64;

    private static readonly int[] Primes = [.. Enumerable.Range(2, 310).Where(number => Enumerable.Range(2, number - 2).All(divisor => number % divisor != 0))];
    private static readonly uint[] RoundConstants = [.. Primes.Select(prime => FractionOf(Math.Cbrt(prime)))];

    private readonly uint[] _state = [.. Primes.Take(8).Select(prime => FractionOf(Math.Sqrt(prime)))];
    private readonly byte[] _block = new byte[BlockBytes];
    private long _length;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int filled = (int)(_length % BlockBytes), count = Math.Min(BlockBytes - filled, bytes.Length);
            bytes[..count].CopyTo(_block.AsSpan(filled));
            bytes = bytes[count..];
            _length += count;
            if (filled + count == BlockBytes) Compress();
        }
    }

    /// <summary>Returns the hash. Nothing may be appended afterwards.</summary>
    public byte[] Finish()
    {
        byte[] padding = new byte[1 + (-(_length + 1 + sizeof(long)) & (BlockBytes - 1)) + sizeof(long)];
        padding[0] = 0x80;
        BinaryPrimitives.WriteInt64BigEndian(padding.AsSpan(^sizeof(long)), _length * 8);
        Append(padding);
        byte[] hash = new byte[_state.Length * sizeof(uint)];
        for (int i = 0; i < _state.Length; i++) BinaryPrimitives.WriteUInt32BigEndian(hash.AsSpan(i * sizeof(uint)), _state[i]);
        return hash;
    }

    /// <summary>Returns the first 32 bits of a number's fractional part.</summary>
    private static uint FractionOf(double root) => (uint)(root % 1 * (1L << 32));

    private void Compress()
    {
        Span<uint> words = stackalloc uint[Rounds];
        for (int i = 0; i < 16; i++) words[i] = BinaryPrimitives.ReadUInt32BigEndian(_block.AsSpan(i * sizeof(uint)));
        for (int i = 16; i < Rounds; i++)
        {
            (uint early, uint late) = (words[i - 15], words[i - 2]);
            words[i] = words[i - 16] + words[i - 7]
                + (RotateRight(early, 7) ^ RotateRight(early, 18) ^ (early >> 3)) + (RotateRight(late, 17) ^ RotateRight(late, 19) ^ (late >> 10));
        }

        (uint a, uint b, uint c, uint d, uint e, uint f, uint g, uint h) =
            (_state[0], _state[1], _state[2], _state[3], _state[4], _state[5], _state[6], _state[7]);
        for (int i = 0; i < Rounds; i++)
        {
            uint first = h + (RotateRight(e, 6) ^ RotateRight(e, 11) ^ RotateRight(e, 25)) + ((e & f) ^ (~e & g)) + RoundConstants[i] + words[i];
            uint second = (RotateRight(a, 2) ^ RotateRight(a, 13) ^ RotateRight(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
            (a, b, c, d, e, f, g, h) = (first + second, a, b, c, d + first, e, f, g);
        }

        ReadOnlySpan<uint> mixed = [a, b, c, d, e, f, g, h];
        for (int i = 0; i < mixed.Length; i++) _state[i] += mixed[i];
    }
}
