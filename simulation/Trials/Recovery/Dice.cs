using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.Recovery;

/// <summary>One stream of random numbers that the parts of a trial share.</summary>
internal sealed class Dice(DeterministicRandom random)
{
    private DeterministicRandom _random = random;

    public bool Chance(double probability) => _random.Chance(probability);

    /// <summary>Both bounds are included.</summary>
    public int Between(long min, long max) => (int)_random.Between(min, max);

    public T Pick<T>(params ReadOnlySpan<T> choices) => choices[Between(0, choices.Length - 1)];

    public DeterministicRandom Fork() => new(_random.NextUInt64());
}
