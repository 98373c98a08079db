using System.Buffers.Binary;
using System.IO.Hashing;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace DEngine.Core.StateMachine;

/// <summary>
/// A 64-bit digest of a sequence of numbers and byte strings: the same on every machine, sensitive to order and to where a string ends. Finds replicas that
/// have drifted apart by accident; an attacker can make collisions. XXH3 of each part, seeded with what came before. A mutable struct.
/// </summary>
internal struct StateHash
{
    private ulong _state;

    /// <summary>XXH3 of the number's eight bytes, little-endian, as its specification has it for that length. A put adds a dozen, and a call would cost more.</summary>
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
