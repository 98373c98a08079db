using DEngine.Protocol.Primitives;
using Xunit.Sdk;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>Assertions and random generators for the property tests of snapshots.</summary>
internal static class SnapshotAssert
{
    public static void Holds(bool isKept, string promise)
    {
        if (!isKept) throw new XunitException($"broken: {promise}");
    }

    public static void Same<T>(T found, T due, string what)
    {
        if (!EqualityComparer<T>.Default.Equals(found, due)) throw new XunitException($"{what} is '{found}', and should be '{due}'");
    }

    public static T OneOf<T>(this ref DeterministicRandom random, params ReadOnlySpan<T> values) => values[(int)random.Next(values.Length)];

    public static byte[] Filled(this ref DeterministicRandom random, long count)
    {
        byte[] bytes = new byte[count];
        bytes.AsSpan().Fill((byte)random.Next(255));
        return bytes;
    }
}
