using System.Globalization;
using DEngine.Protocol.Primitives;
using Xunit.Sdk;

namespace DEngine.Tests.Shared;

/// <summary>Runs a property test with the seeds 1, 2, 3 and so on, so that every run of the tests checks the same cases.</summary>
internal static class Seeds
{
    private const string Variable = "DENGINE_SEEDS";

    /// <param name="count">How many seeds. The environment variable DENGINE_SEEDS raises it for a long run.</param>
    /// <param name="property">Throws if the property does not hold.</param>
    public static void Check(int count, Action<DeterministicRandom> property) => ForEach(count, seed => property(new DeterministicRandom(seed)));

    /// <inheritdoc cref="Check"/>
    public static void ForEach(int count, Action<ulong> property)
    {
        for (int seed = 1, last = AtLeast(count); seed <= last; seed++)
        {
            try
            {
                property((ulong)seed);
            }
            catch (Exception failure)
            {
                throw new XunitException($"Seed {seed} fails: {failure.Message}", failure);
            }
        }
    }

    /// <summary>How many seeds a test runs that needs <paramref name="count"/>.</summary>
    public static int AtLeast(int count) => Math.Max(count, Requested());

    private static int Requested() => Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" => 0,
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int count) => count,
        var text => throw new XunitException($"{Variable} is '{text}', which is no number of seeds. Set it like {Variable}=10000."),
    };
}
