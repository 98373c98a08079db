using System.Net;
using DEngine.Configuration;
using DEngine.Server.Tests.CommandLine;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Http;

public sealed class EmbeddedHttpTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-embedded-http-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        _http.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task The_command_line_and_Prometheus_reach_an_embedded_node_that_has_opted_in()
    {
        int[] metricsPorts = [.. FreePorts.Take(3)];
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, new EngineServices().WithHttpApi(), options =>
            options.Monitoring = new MonitoringOptions { PrometheusEnabled = true, PrometheusPort = metricsPorts[options.Cluster.NodeId - 1] });
        Assert.Equal(0, (await Session.Run("put", "key", "value", "--endpoints", cluster.Endpoints[0])).ExitCode);
        Assert.Equal("value", (await cluster[2].Client.GetAsync("key"))?.ValueText);
        Assert.Contains("leader", (await Session.Run("cluster", "--endpoints", cluster.Endpoints[1])).Out, StringComparison.Ordinal);

        // The restart works only if stopping a node frees its metrics port.
        await cluster.StartNodeAsync(3);
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId;
        string[] page = (await GetAsync($"http://127.0.0.1:{metricsPorts[leader - 1]}/metrics")).Body.Split('\n');
        foreach (string name in new[]
        {
            "dengine_is_ready",
            "dengine_member_is_well",
            "dengine_member_lag_entries",
            "dengine_disk_sync_seconds",
            "dengine_term",
        })
            Assert.Contains(page, line => line.StartsWith($"# HELP {name} ", StringComparison.Ordinal));
        Assert.All(page.Where(line => line.Contains("node_id=", StringComparison.Ordinal)),
            line => Assert.Contains($"node_id=\"{leader}\"", line, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_web_application_serves_health_metrics_and_the_engines_errors_itself()
    {
        string address = $"127.0.0.1:{FreePorts.Take(1)[0]}";
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddDEngineHttpApi().AddDEngine(options => options.Cluster = new ClusterOptions
        {
            NodeId = 1,
            ListenAddress = address,
            InitialCluster = [new ClusterMember { Id = 1, Address = address }],
            DbRootDir = _directory.FullName,
        });
        await using WebApplication app = builder.Build();
        app.UseDEngineErrors();
        app.MapGroup("/node").MapDEngineMonitoring();
        app.MapGet("/put", async (string key, IKeyValueClient store) => await store.PutAsync(key, "value"));
        await app.StartAsync();
        string own = app.Urls.Single();
        EmbeddedEngine engine = app.Services.GetRequiredService<EmbeddedEngine>();
        await engine.WaitReadyAsync().WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(200, (await GetAsync($"http://{address}/cluster")).Code);
        Assert.Equal("leader", (await GetAsync($"{own}/node/primary")).Field("role").GetString());
        Assert.Equal(503, (await GetAsync($"{own}/node/replica")).Code);
        Assert.Contains("dengine_is_leader{node_id=\"1\"} 1", (await GetAsync($"{own}/node/metrics")).Body, StringComparison.Ordinal);
        Assert.Equal(413, (await GetAsync($"{own}/put?key={new string('k', 5000)}")).Code);

        app.Lifetime.StopApplication();
        Assert.Equal(503, (await GetAsync($"{own}/node/readyz")).Code);
        Assert.Equal(503, (await GetAsync($"http://{address}/readyz")).Code);
        Assert.Equal(200, (await GetAsync($"{own}/put?key=k")).Code);
        await engine.StopAsync();
        CallResponse stopped = await GetAsync($"{own}/put?key=k");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, ErrorCodes.NotReady), (stopped.Status, stopped.Field("error").GetString()));
        await app.StopAsync();
    }

    [Fact]
    public void Only_an_unknown_outcome_has_the_status_that_forbids_a_retry()
    {
        DEngineException[] errors =
        [
            new InvalidRequestException(""), new InvalidRequestException("", "own_code"), new OverloadedException(""), new NoLeaderException(""),
            new NotReadyException(""), new StorageFullException(""), new UnknownOutcomeException(""),
        ];
        Assert.Equal([400, 400, 429, 503, 503, 507, 504], errors.Select(error => error.ToHttpStatusCode()));
    }

    private async Task<CallResponse> GetAsync(string url)
    {
        using HttpResponseMessage response = await _http.GetAsync(new Uri(url));
        return await CallResponse.Of(response);
    }
}
