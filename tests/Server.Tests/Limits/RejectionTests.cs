using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Limits;

public sealed class RejectionTests
{
    /// <summary>The verb that makes this program run a node, and a thread that throws once the file in the next argument exists.</summary>
    public const string ThrowingVerb = "throw-beside-node";

    internal static Task<int> RunThrowingAsync(string file, string[] command)
    {
        new Thread(() =>
        {
            while (!File.Exists(file)) Thread.Sleep(20);
            throw new InvalidOperationException("not foreseen");
        }).Start();
        return DEngineCommandLine.RunAsync(command, Terminal.Standard);
    }

    [Fact]
    public async Task An_exception_in_any_thread_is_logged_and_shuts_the_node_down_gracefully()
    {
        using RealCluster cluster = new(nodes: 1);
        cluster.Start(1, "env", "LOG_LEVEL=info", "dotnet", typeof(RejectionTests).Assembly.Location, ThrowingVerb, cluster.DataOf(9));
        await cluster.PutAsync("a", "1");
        await File.WriteAllTextAsync(cluster.DataOf(9), "");
        Assert.Equal(70, await cluster[1].WaitForExitAsync());
        Assert.Matches("(?s)has to stop: InvalidOperationException: not foreseen.*Stopped: last entry", cluster.LogOf(1));
    }

    [Fact]
    public async Task Requests_that_the_web_server_rejects_get_a_JSON_error()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        (string Request, int Status)[] cases =
        [
            ("GET /get?key=ключ HTTP/1.1\r\nHost: localhost", 400),
            ("GET /healthz HTTP/1.1", 400),
            ("POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Length: -1", 400),
            ("POST /put HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nxyz", 400),
            ("POST /put HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n80000000", 413),
            ("POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 12\r\n\r\n{\"\\ud800\":1}", 400),
            ($"POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Length: {20 << 20}\r\n\r\n{new string('a', 20 << 20)}", 413),
            ("POST /upgrade HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 0\r\nOrigin: http://b", 400),
            ($"GET /{new string('a', 26_000)} HTTP/1.1\r\nHost: localhost", 414),
            ($"GET / HTTP/1.1\r\nHost: localhost\r\nLong: {new string('a', 17_000)}", 431),
            ("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\nGET / HTTP/3.0", 505),
        ];

        // Short cases are sent several times, because a response may lose a race with the close of its connection.
        foreach ((string request, int status) in cases.SelectMany(one => Enumerable.Repeat(one, one.Request.Length < 1000 ? 20 : 1)))
        {
            using TcpClient client = new();
            await client.ConnectAsync(IPEndPoint.Parse(cluster.Addresses[0]));
            await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(request + "\r\n\r\n"));
            using StreamReader response = new(client.GetStream());
            List<string> lines = [];
            while (lines.LastOrDefault()?.StartsWith("{\"error", StringComparison.Ordinal) != true && await response.ReadLineAsync() is { } line)
                lines.Add(line);
            Assert.Contains(lines, line => line.StartsWith($"HTTP/1.1 {status}", StringComparison.Ordinal));
            Assert.NotEmpty(JsonElement.Parse(lines[^1]).GetProperty("message").GetString()!);
        }
    }

    [Fact]
    public async Task A_truncated_body_is_not_logged()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        for (int i = 0; i < 5; i++)
        {
            using TcpClient client = new();
            await client.ConnectAsync(IPEndPoint.Parse(cluster.Addresses[0]));
            await client.GetStream().WriteAsync("POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{"u8.ToArray());
            await cluster.PutAsync("a", "1");
        }
        await cluster[1].TerminateAsync();
        Assert.DoesNotContain("Kestrel", cluster.LogOf(1), StringComparison.Ordinal);
    }

    /// <summary>The endpoint reads the body of a long write, and closes the connection without responding.</summary>
    [Fact]
    public async Task The_command_line_sends_a_long_write_once()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        int bodies = 0;
        _ = Task.Run(async () =>
        {
            while (true)
            {
                using TcpClient client = await listener.AcceptTcpClientAsync();
                using StreamReader request = new(client.GetStream());
                bool isProbe = request.Peek() == 'G';
                for (string? line = "-"; !string.IsNullOrEmpty(line);) line = await request.ReadLineAsync();
                if (isProbe) client.Client.Send("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"u8);
                for (int sign = 0; !isProbe && sign is not (-1 or '}'); bodies += sign == '}' ? 1 : 0) sign = request.Read();
            }
        });
        Session put = await Session.Run("put", "a", new string('a', 9000), "--endpoints", $"{listener.LocalEndpoint}", "--timeout", "60");
        Assert.Equal((1, true), (bodies, put.Error.Contains("may or may not", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_shutdown_without_a_majority_responds_to_waiting_requests()
    {
        using RealCluster cluster = new();
        cluster.Start(1);
        await cluster.UntilLoggedAsync(1, "listens on");
        using HttpClient http = new() { BaseAddress = new Uri($"http://{cluster.Addresses[0]}") };
        using StringContent body = new("""{"key":"a","value":"1"}""");
        await UntilProposalsAsync(0);
        Task<HttpResponseMessage> put = http.PostAsync(new Uri("/put", UriKind.Relative), body);
        await UntilProposalsAsync(1);
        await cluster[1].TerminateAsync();
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await put).StatusCode);

        Task UntilProposalsAsync(int count) => RealCluster.UntilAsync(async () =>
            (await http.GetStringAsync(new Uri("/metrics", UriKind.Relative)))
                .Contains($"dengine_proposals_total{{node_id=\"1\"}} {count}\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_file_size_limit_stops_a_node_with_a_reason()
    {
        using RealCluster cluster = new(nodes: 1);

        // The runtime keeps its code in a file of its own, which the limit would hit first.
        cluster.Start(1, "env", "DOTNET_EnableWriteXorExecute=0", "prlimit", "--fsize=100000");
        Assert.Equal(70, await cluster[1].WaitForExitAsync());
        Assert.Contains("too large", cluster.LogOf(1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_third_concurrent_backup_is_rejected_until_one_ends()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        for (int key = 0; key < 16; key++) await cluster.PutAsync($"{key}", new string('a', 1 << 20));
        using HttpClient http = new();
        Task<HttpResponseMessage> BeginAsync() => http.GetAsync(new Uri($"http://{cluster.Addresses[0]}/snapshot"), HttpCompletionOption.ResponseHeadersRead);
        HttpResponseMessage[] responses = [await BeginAsync(), await BeginAsync(), await BeginAsync()];
        Assert.Equal([200, 200, 429], responses.Select(response => (int)response.StatusCode));
        responses[0].Dispose();
        await RealCluster.UntilAsync(async () => (responses[0] = await BeginAsync()).IsSuccessStatusCode);

        // A backup also ends when its client has read nothing for too long.
        await RealCluster.UntilAsync(async () => (await BeginAsync()).IsSuccessStatusCode);
        GC.KeepAlive(responses);
        await cluster[1].TerminateAsync();
        Assert.DoesNotContain(" error ", cluster.LogOf(1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Metrics_listen_only_on_the_address_that_the_nodes_host_name_resolves_to_and_reject_long_headers()
    {
        int[] ports = FreePorts.Take(2);
        using RealCluster cluster = new($"[monitoring]\nprometheus_enabled = true\nprometheus_port = {ports[1]}", nodes: 1);
        using RealNode node =
            RealNode.Override(cluster.Configure(1), [$"cluster.listen_address=localhost:{ports[0]}", $"cluster.advertise_address={cluster.Addresses[0]}"]);
        await RealCluster.UntilAsync(() => Task.FromResult(node.HasExited || node.Output.Contains("listens on", StringComparison.Ordinal)));
        IPEndPoint[] listening = System.Net.NetworkInformation.IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        Assert.Equal(listening.Single(one => one.Port == ports[0]).Address, listening.Single(one => one.Port == ports[1]).Address);

        using HttpClient http = new() { DefaultRequestHeaders = { { "Cookie", new string('a', 5000) } } };
        Assert.Equal(HttpStatusCode.RequestHeaderFieldsTooLarge, (await http.GetAsync(new Uri($"http://localhost:{ports[1]}/healthz"))).StatusCode);
    }
}
