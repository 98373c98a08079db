using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Services;

/// <summary>Clusters that run a <see cref="Shop"/>, and their callers.</summary>
internal static class Shops
{
    public static async Task<EngineCluster> StartAsync(int nodes, Action<DEngineOptions>? configure = null, int version = 1)
    {
        var cluster = new EngineCluster(nodes, configure) { StateMachines = { ["shop"] = () => new Shop(version) } };
        for (int node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node);
        await cluster.LeaderAsync();
        return cluster;
    }

    /// <summary>A client that first connects to one node, and discovers the others.</summary>
    public static DEngineClient ClientAt(this EngineCluster cluster, int node) =>
        new(new DEngineClientOptions
        {
            Endpoints = [cluster.EndpointOf(node)],
            RequestTimeout = EngineCluster.WaitLimit,
            SilenceTimeout = EngineCluster.WaitLimit,
        });

    public static Task<List<ServiceEvent>> TakeAsync(this IServiceClient service, int count, EventPosition after = default) =>
        service.ReadEventsAsync(after).Take(count).ToListAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);

    /// <summary>Asserts that a request fails with a code, and with a message that names its cause.</summary>
    public static async Task AssertRejectedAsync<T>(ValueTask<T> request, string code, string cause)
    {
        DEngineException rejection = await Assert.ThrowsAnyAsync<DEngineException>(request.AsTask);
        Assert.Contains(cause, rejection.Message, StringComparison.Ordinal);
        Assert.Equal(code, rejection.Code);
    }
}
