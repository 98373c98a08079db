using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines;

/// <summary>A workload's only source of chance: the same seed gives the same numbers.</summary>
public sealed class Dice(ulong seed)
{
    private DeterministicRandom _random = new(seed);

    /// <summary>A number from 0 to <paramref name="count"/> - 1; <paramref name="count"/> is 1 and up.</summary>
    public int Next(int count) => (int)_random.Next(count);

    /// <summary>One of the choices; there is at least one.</summary>
    public T Pick<T>(params ReadOnlySpan<T> choices) => choices[Next(choices.Length)];
}
