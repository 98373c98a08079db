namespace DEngine.Tests.Shared;

/// <summary>Exhaustive tests run a small case in <c>make test</c>, and a large one in <c>make release-check</c>.</summary>
internal static class TestSize
{
    public static T Of<T>(T quick, T full) => Environment.GetEnvironmentVariable("DENGINE_FULL_SIZE") == "1" ? full : quick;
}
