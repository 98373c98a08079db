using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Storage;

internal static class RealClusterExtensions
{
    /// <summary>A native client that waits as long as the tests do, once there is a leader.</summary>
    public static async Task<DEngineClient> ConnectAsync(this RealCluster cluster)
    {
        await cluster.LeaderAsync();
        return new DEngineClient(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
    }
}
