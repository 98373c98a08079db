namespace DEngine.Tests.Shared;

/// <summary>Exhaustive tests run a small case in <c>make test-all</c>, and a large one in <c>make release-check</c>.</summary>
internal static class TestSize
{
    public static bool IsFull => Environment.GetEnvironmentVariable("DENGINE_FULL_SIZE") == "1";

    public static T Of<T>(T quick, T full) => IsFull ? full : quick;
}
