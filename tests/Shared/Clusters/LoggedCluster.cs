using DEngine.Configuration;

namespace DEngine.Tests.Shared;

internal static class LoggedCluster
{
    /// <summary>Starts an <see cref="EmbeddedTestCluster"/> whose log is kept if the test fails. That cluster reports a fatal error by itself.</summary>
    public static Task<EmbeddedTestCluster> StartAsync(int nodes, EngineServices? services = null, Action<DEngineOptions>? configure = null) =>
        EmbeddedTestCluster.StartAsync(nodes, (services ?? new()) with { LoggerFactory = services?.LoggerFactory ?? new RecordingLoggers() }, configure);
}
