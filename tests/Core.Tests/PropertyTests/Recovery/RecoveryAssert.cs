using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>Assertions for the recovery property tests.</summary>
internal static class RecoveryAssert
{
    public static void Holds(bool isKept, string promise)
    {
        if (!isKept) throw new XunitException($"broken: {promise}");
    }

    public static void Same<T>(string what, T expected, T found)
    {
        if (!EqualityComparer<T>.Default.Equals(expected, found)) throw new XunitException($"{what}: {found}, and due is {expected}");
    }

    public static void SameList<T>(string what, IEnumerable<T> expected, IEnumerable<T> found)
    {
        if (expected.SequenceEqual(found)) return;
        throw new XunitException($"{what}: [{string.Join(", ", found)}], and due is [{string.Join(", ", expected)}]");
    }
}
