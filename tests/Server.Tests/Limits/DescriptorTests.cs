using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using DEngine.Server.Tests.Processes;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Limits;

[Collection(nameof(Flood))]
public sealed class DescriptorTests(ITestOutputHelper output) : IDisposable
{
    private static readonly (string Name, Func<int, byte[]> Opening)[] Kinds =
    [
        ("silent", _ => []),
        ("half a greeting", _ => Flood.Hello(0)[..1]),
        ("idle native client", _ => Flood.Hello(0)),
        ("node that is no member", number => Flood.Hello(100 + number)),
        ("half a request", _ => "GET /h"u8.ToArray()),
        ("idle after a request", _ => "GET /get?key=a HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray()),
        ("idle after a health check", _ => "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray()),
        ("half a body", _ => "POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{"u8.ToArray()),
    ];

    private readonly RealCluster _cluster = new("[monitoring]\nprometheus_enabled = true");
    private readonly int[] _metrics = FreePorts.Take(3);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, PooledConnectionLifetime = TimeSpan.Zero });

    private static int Connections => Flood.IsFullSize ? 4000 : 1200;

    public void Dispose()
    {
        _http.Dispose();
        _cluster.Dispose();
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Connection_floods_do_not_lock_out_members_or_health_checks_and_leak_no_descriptors()
    {
        using NodeInspector inspector = new(_cluster);
        Start(1);
        await _cluster.UntilLoggedAsync(1, "listens on");
        await using (await Flood.StartAsync(_cluster.Addresses[0], Connections, number => Kinds[number % Kinds.Length].Opening(number)))
        {
            Start(2);
            Start(3);
            for (int node = 1; node <= 3; node++) await inspector.ReadyAsync(node);
        }

        // `make limits` gives each kind its own flood at each node. The regular suite mixes the kinds that have the same checks.
        (string Name, Func<int, byte[]> Opening)[] alike = [.. Kinds.Where(kind => !IsHealthCheck(kind.Name))];
        (string Name, Func<int, byte[]> Opening)[] floods = Flood.IsFullSize
            ? [.. Kinds, .. Kinds, .. Kinds]
            : [("mixed", number => alike[number % alike.Length].Opening(number)), Kinds.Single(kind => IsHealthCheck(kind.Name))];
        for (int turn = 0; turn < floods.Length; turn++) await FloodAsync(inspector, (turn % 3) + 1, floods[turn]);
        Assert.Null(await inspector.FindDifferenceAsync());
        for (int node = 1; node <= 3; node++) Assert.DoesNotContain("Too many open files", _cluster.LogOf(node), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_beyond_the_connection_limit_gets_an_error_and_the_limit_is_logged_once()
    {
        Start(1, files: 400);
        await _cluster.UntilLoggedAsync(1, "listens on");
        await using Flood flood = await Flood.StartAsync(_cluster.Addresses[0], 108, _ => Flood.Hello(0));
        using HttpResponseMessage rejected = await _http.GetAsync(new Uri($"http://{_cluster.Addresses[0]}/get?key=a"));
        Assert.Equal((HttpStatusCode.TooManyRequests, TimeSpan.FromSeconds(1)), (rejected.StatusCode, rejected.Headers.RetryAfter?.Delta));
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = [_cluster.Addresses[0]], RequestTimeout = TimeSpan.FromSeconds(2) });
        NoLeaderException error = await Assert.ThrowsAsync<NoLeaderException>(() => client.PutAsync("a", "1").AsTask());
        Assert.Matches("has reached its (connection limit|limit on connections)", error.Message);
        await _cluster.UntilLoggedAsync(1, "limit of 108 open connections is reached");
        Assert.Single(_cluster.LogOf(1).Split('\n'), line => line.Contains("limit of 108 open connections is reached", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_does_not_start_if_its_open_file_limit_is_too_low()
    {
        Start(1, files: 160);
        Assert.Equal(2, await _cluster[1].WaitForExitAsync());
        Assert.Contains("ulimit -n: found 160 open files", _cluster[1].Output, StringComparison.Ordinal);
    }

    private static bool IsHealthCheck(string kind) => kind.EndsWith("health check", StringComparison.Ordinal);

    private void Start(int node, int files = 1024) =>
        _cluster.Start(node, "env", "LOG_LEVEL=info", $"DENGINE__MONITORING__PROMETHEUS_PORT={_metrics[node - 1]}", "prlimit", $"--nofile={files}");

    /// <summary>The flooded node is the leader, so the restarted member and the third node's clients all depend on it.</summary>
    private async Task FloodAsync(NodeInspector inspector, int node, (string Name, Func<int, byte[]> Opening) kind)
    {
        (int restarted, int third) = ((node % 3) + 1, ((node + 1) % 3) + 1);
        Assert.Equal("", (await _cluster.Run("transfer", $"{node}")).Error);
        string[] ports = [_cluster.Addresses[node - 1], $"127.0.0.1:{_metrics[node - 1]}"];
        await using (await Flood.StartAsync(ports[0], Connections, kind.Opening))
        await using (await Flood.StartAsync(ports[1], Connections / 4, kind.Opening))
        {
            for (DateTime end = DateTime.UtcNow + RealCluster.WaitLimit; _cluster[node].Descriptors < 400; await PutAsync(third))
                Assert.True(DateTime.UtcNow < end, "the flood does not arrive");
            await _cluster[restarted].KillAsync();
            Start(restarted);
            while (!_cluster[restarted].Output.Contains("listens on", StringComparison.Ordinal) && !_cluster[restarted].HasExited) await PutAsync(third);
            long start = Stopwatch.GetTimestamp();
            await inspector.ReadyAsync(restarted);
            TimeSpan back = Stopwatch.GetElapsedTime(start);

            await RealCluster.UntilAsync(() => Task.FromResult(_cluster[restarted].Output.Contains($"Connected to node {node}", StringComparison.Ordinal)));

            // At the node's port, health checks may crowd each other out, because members must not wait for them.
            foreach (string port in IsHealthCheck(kind.Name) ? ports[1..] : ports)
            {
                Assert.Contains("alive", await _http.GetStringAsync(new Uri($"http://{port}/healthz")), StringComparison.Ordinal);
                Assert.Contains("process_max_fds 1024", await _http.GetStringAsync(new Uri($"http://{port}/metrics")), StringComparison.Ordinal);
            }
            output.WriteLine($"{kind.Name} at node {node}: {_cluster[node].Descriptors} descriptors; a member is connected "
                + $"{(TimeOf(restarted, $"Connected to node {node}") - TimeOf(restarted, "listens on")).TotalMilliseconds:0} ms "
                + $"and ready {back.TotalMilliseconds:0} ms after it listens");
        }

        for (DateTime end = DateTime.UtcNow + RealCluster.WaitLimit; _cluster[node].Descriptors > 230; await Task.Delay(50))
            Assert.True(DateTime.UtcNow < end, $"{_cluster[node].Descriptors} descriptors stay");
        await PutAsync(node);
    }

    private DateTime TimeOf(int node, string words) => DateTime.Parse(
        _cluster[node].Output.Split('\n').First(line => line.Contains(words, StringComparison.Ordinal)).Split(' ')[0], CultureInfo.InvariantCulture);

    private async Task PutAsync(int node)
    {
        using StringContent body = new("""{"key":"a","value":"1"}""", Encoding.UTF8);
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"http://{_cluster.Addresses[node - 1]}/put"), body);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
