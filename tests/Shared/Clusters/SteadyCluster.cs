using DEngine.Configuration;

namespace DEngine.Tests.Shared;

/// <summary>Clusters that keep their leader on a busy machine, where a node may stall for seconds.</summary>
internal static class SteadyCluster
{
    public const int ElectionTimeoutMinMs = 5000, ElectionTimeoutMaxMs = 7000;

    public static void Configure(DEngineOptions options) =>
        options.Election = new ElectionOptions { ElectionTimeoutMinMs = ElectionTimeoutMinMs, ElectionTimeoutMaxMs = ElectionTimeoutMaxMs };

    /// <summary>Starts an <see cref="EmbeddedTestCluster"/>, which by itself has the product's timeouts.</summary>
    public static Task<EmbeddedTestCluster> StartAsync(int nodes, EngineServices? services = null, Action<DEngineOptions>? configure = null) =>
        LoggedCluster.StartAsync(nodes, services, Configure + configure);
}
