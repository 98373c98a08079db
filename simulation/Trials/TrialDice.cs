using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials;

/// <summary>One stream of random numbers that the parts of a trial share.</summary>
internal sealed class TrialDice(DeterministicRandom random)
{
    private DeterministicRandom _random = random;

    public bool Chance(double probability) => _random.Chance(probability);

    public int Below(int exclusiveMax) => (int)_random.Next(exclusiveMax);

    public int Between(long inclusiveMin, long inclusiveMax) => (int)_random.Between(inclusiveMin, inclusiveMax);

    public long Bits() => (long)(_random.NextUInt64() >> 1);

    public T OneOf<T>(params ReadOnlySpan<T> choices) => choices[Below(choices.Length)];

    public DeterministicRandom Fork() => new(_random.NextUInt64());

    public T Among<T>(IReadOnlyList<T> choices) => choices[Below(choices.Count)];

    public byte[] Bytes(int count)
    {
        byte[] bytes = new byte[count];
        for (int at = 0; at < count; at++) bytes[at] = (byte)_random.NextUInt64();
        return bytes;
    }
}
