using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Generates deterministic random numbers for a simulation. A workload (the function that generates commands) must use no other source of randomness, so that a
/// run can be reproduced.
/// </summary>
/// <param name="seed">The seed. The same seed always produces the same numbers.</param>
public sealed class Dice(ulong seed)
{
    private DeterministicRandom _random = new(seed);

    /// <summary>Returns a random number from 0 to <paramref name="count"/> - 1.</summary>
    /// <param name="count">The number of possible results. It must be at least 1.</param>
    public int Next(int count) => (int)_random.Next(count);

    /// <summary>Returns one of the given values at random.</summary>
    /// <param name="choices">The values to choose from. There must be at least one.</param>
    public T Pick<T>(params ReadOnlySpan<T> choices) => choices[Next(choices.Length)];
}
