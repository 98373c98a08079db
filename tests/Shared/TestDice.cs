using DEngine.Protocol.Primitives;

namespace DEngine.Tests.Shared;

/// <summary>One stream of random numbers that the parts of a property test share.</summary>
internal sealed class TestDice(DeterministicRandom random)
{
    private DeterministicRandom _random = random;

    public bool Chance(double probability) => _random.Chance(probability);

    public int Below(int exclusiveMax) => (int)_random.Next(exclusiveMax);

    public int Between(long inclusiveMin, long inclusiveMax) => (int)_random.Between(inclusiveMin, inclusiveMax);

    public long Bits() => (long)(_random.NextUInt64() >> 1);

    public T OneOf<T>(params ReadOnlySpan<T> choices) => choices[Below(choices.Length)];

    public DeterministicRandom Fork() => new(_random.NextUInt64());

    public T Among<T>(IReadOnlyList<T> choices) => choices[Below(choices.Count)];

    public bool OneIn(int count) => Below(count) == 0;

    public NodeId Node(int max) => new((uint)Between(1, max));

    /// <summary>Each of the nodes 1 to <paramref name="max"/> by chance, in ascending order.</summary>
    public NodeId[] Nodes(int max, int oneIn) => [.. Enumerable.Range(1, max).Where(_ => OneIn(oneIn)).Select(id => new NodeId((uint)id))];

    /// <summary>Bytes of few different values, so that two draws are often equal.</summary>
    public byte[] Bytes(int min, int max) => [.. Enumerable.Range(0, Between(min, max)).Select(_ => OneOf<byte>(0, 1, 0xFF))];

    public byte[] Bytes(int count)
    {
        byte[] bytes = new byte[count];
        for (int at = 0; at < count; at++) bytes[at] = (byte)_random.NextUInt64();
        return bytes;
    }
}
