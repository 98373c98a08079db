using System.Runtime.CompilerServices;

namespace DEngine.Protocol.Primitives;

/// <summary>
/// A seeded pseudorandom number generator. Unlike <c>System.Random</c>, it is guaranteed to produce the same sequence for a seed on every machine and runtime
/// version. It is a mutable struct: store it in a field, and pass it by reference.
/// </summary>
/// <remarks>The algorithm is xoshiro256** (Blackman and Vigna, 2018), seeded by SplitMix64.</remarks>
public struct DeterministicRandom
{
    private ulong _s0, _s1, _s2, _s3;

    /// <summary>Creates a generator with the specified seed.</summary>
    public DeterministicRandom(ulong seed)
    {
        _s0 = Mix(ref seed);
        _s1 = Mix(ref seed);
        _s2 = Mix(ref seed);
        _s3 = Mix(ref seed);
    }

    /// <summary>
    /// Creates a generator from a seed and an ID (<paramref name="concern"/>). Generators with the same seed and different IDs are independent: drawing more
    /// numbers from one does not change the sequence of another.
    /// </summary>
    public static DeterministicRandom For(ulong seed, ulong concern)
    {
        ulong mixed = seed;
        ulong first = Mix(ref mixed);
        mixed ^= concern * 0xD1342543DE82EF95;
        return new DeterministicRandom(first ^ Mix(ref mixed));
    }

    /// <summary>Returns a random 64-bit unsigned integer.</summary>
    public ulong NextUInt64()
    {
        ulong result = ulong.RotateLeft(_s1 * 5, 7) * 9;
        ulong shifted = _s1 << 17;
        _s2 ^= _s0;
        _s3 ^= _s1;
        _s1 ^= _s2;
        _s0 ^= _s3;
        _s2 ^= shifted;
        _s3 = ulong.RotateLeft(_s3, 45);
        return result;
    }

    /// <summary>
    /// Returns a random integer that is at least 0 and less than <paramref name="exclusiveMax"/>, which must be positive. The bias is below 2^-32 for small
    /// ranges.
    /// </summary>
    public long Next(long exclusiveMax)
    {
        Invariant.Holds(exclusiveMax > 0, "random range must not be empty");
        return (long)Math.BigMul(NextUInt64(), (ulong)exclusiveMax, out _);
    }

    /// <summary>Returns a random integer from <paramref name="inclusiveMin"/> to <paramref name="inclusiveMax"/>, inclusive.</summary>
    public long Between(long inclusiveMin, long inclusiveMax) => inclusiveMin + Next(inclusiveMax - inclusiveMin + 1);

    /// <summary>Returns a random duration from <paramref name="inclusiveMin"/> to <paramref name="inclusiveMax"/>, inclusive.</summary>
    public TimeSpan Between(TimeSpan inclusiveMin, TimeSpan inclusiveMax) => new(Between(inclusiveMin.Ticks, inclusiveMax.Ticks));

    /// <summary>Returns true with the specified probability, from 0 to 1.</summary>
    public bool Chance(double probability) => NextDouble() < probability;

    /// <summary>Returns a random number that is at least 0 and less than 1.</summary>
    public double NextDouble() => (NextUInt64() >> 11) * (1.0 / (1UL << 53));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Mix(ref ulong state)
    {
        ulong z = state += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }
}
