using System.Net;
using Grpc.Health.V1;
using Grpc.Net.Client;
using ServingStatus = Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>Whichever readiness probe an orchestrator uses, a rollout stops at a node that cannot run the service.</summary>
public sealed class RolloutProbeTests
{
    [Fact]
    public async Task A_node_whose_service_halts_only_there_is_live_and_fails_every_HTTP_readiness_probe()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, Release(2));
        await cluster[1].Service("till").SendAsync(new Sell());
        EmbeddedEngine old = await cluster.StartNodeAsync(3, Release(1));
        await Waiting.UntilAsync(async () => (await old.GetReadinessAsync()).Reason?.Contains("has halted", StringComparison.Ordinal) == true);

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{cluster.Endpoints[2]}") };
        foreach (string path in new[] { "/readyz", "/replica", "/health" }) Assert.Equal(HttpStatusCode.ServiceUnavailable, await StatusOfAsync(path));
        foreach (string path in new[] { "/healthz", "/livez" }) Assert.Equal(HttpStatusCode.OK, await StatusOfAsync(path));
        Assert.Equal(ServingStatus.Serving, await AskGrpcAsync(cluster.Endpoints[2]));

        // An application that waits for the node at startup continues, and serves its store.
        await old.WaitReadyAsync().WaitAsync(Waiting.Limit);

        async Task<HttpStatusCode> StatusOfAsync(string path)
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative));
            return response.StatusCode;
        }
    }

    private static EngineServices Release(int version) =>
        new EngineServices { StateMachines = { ["till"] = () => new Till(version) }, RequestTimeout = Waiting.Limit }.WithEtcdApi();

    private static async Task<ServingStatus> AskGrpcAsync(string endpoint)
    {
        using SocketsHttpHandler handler = new() { UseProxy = false };
        using GrpcChannel channel = GrpcChannel.ForAddress($"http://{endpoint}", new GrpcChannelOptions { HttpHandler = handler });
        return (await new Health.HealthClient(channel).CheckAsync(new HealthCheckRequest())).Status;
    }

    private sealed record Sell : ICommand<int>;

    private sealed class Till : ReplicatedService<int>
    {
        public Till(int version)
            : base(0, version) => AddCommand<Sell, int>((sold, _, _) => (sold + 1, sold + 1));
    }
}
