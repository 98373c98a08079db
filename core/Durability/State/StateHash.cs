using System.Buffers.Binary;
using System.IO.Hashing;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine;

/// <summary>
/// A 64-bit digest of a sequence of numbers and byte strings. It is the same on every machine, and depends on the order of the parts and on their boundaries.
/// It detects accidental divergence between replicas, but an attacker can construct collisions. Each part is hashed with XXH3, seeded with the digest so far.
/// This is a mutable struct.
/// </summary>
internal struct StateHash
{
    private ulong _state;

    /// <summary>
    /// Adds a number, as the XXH3 hash of its eight little-endian bytes. The algorithm for that length is inlined, because a put adds about a dozen numbers and
    /// a library call would cost more.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal void Add(ulong number)
    {
        const ulong Secret = 0x1CAD21F72C81017C ^ 0xDB979083E96DD4DE, Prime = 0x9FB21C651E98DF25;
        ulong seed = _state ^ ((ulong)BinaryPrimitives.ReverseEndianness((uint)_state) << 32);
        ulong hash = BitOperations.RotateLeft(number, 32) ^ (Secret - seed);
        hash = (hash ^ BitOperations.RotateLeft(hash, 49) ^ BitOperations.RotateLeft(hash, 24)) * Prime;
        hash = (hash ^ ((hash >> 35) + sizeof(ulong))) * Prime;
        _state = hash ^ (hash >> 28);
    }

    internal void Add(ReadOnlySpan<byte> bytes) => _state = XxHash3.HashToUInt64(bytes, (long)_state);

    internal readonly ulong Value() => _state;
}
