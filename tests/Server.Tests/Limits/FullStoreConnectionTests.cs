using System.Globalization;
using System.Net;
using System.Net.Sockets;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Limits;

/// <summary>A node whose store leaves little memory admits fewer connections, and must report that to its operator.</summary>
public sealed class FullStoreConnectionTests : IDisposable
{
    private const int IdleConnections = 300;

    private readonly RealCluster _cluster = new(nodes: 1);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<Socket> _sockets = [];

    public void Dispose()
    {
        foreach (Socket socket in _sockets) socket.Dispose();
        _http.Dispose();
        _cluster.Dispose();
    }

    [Fact]
    public async Task A_full_node_reports_its_lower_connection_limit_and_logs_the_cause_without_a_warning_per_connection()
    {
        _cluster.Start(1, "env", "DOTNET_GCHeapHardLimit=0x6000000");
        await _cluster.PutAsync("ready", "1");
        for (int i = 0; i < IdleConnections; i++) await OpenIdleConnectionAsync();
        Assert.True(await ReportedLimitAsync() > IdleConnections);

        await FillAsync();
        await _cluster.UntilLoggedAsync(1, "client connections were closed, because the store has grown");
        foreach (Socket socket in _sockets) socket.Dispose();

        int limit = await ReportedLimitAsync();
        Assert.InRange(limit, 1, IdleConnections - 1);
        for (int i = 0; i < limit + 10; i++) await OpenIdleConnectionAsync();
        await _cluster.UntilLoggedAsync(1, "If the store is nearly full, delete data");
        Assert.DoesNotContain("ended abnormally", _cluster.LogOf(1), StringComparison.Ordinal);
    }

    private async Task OpenIdleConnectionAsync()
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(socket);
        await socket.ConnectAsync(IPEndPoint.Parse(_cluster.Addresses[0]));
        await socket.SendAsync("GET /get?key=ready HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
        Assert.True(await socket.ReceiveAsync(new byte[4096]).WaitAsync(RealCluster.WaitLimit) > 0);
    }

    /// <summary>Uses long keys, because values are stored on disk.</summary>
    private async Task FillAsync()
    {
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = _cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        await Task.WhenAll(Enumerable.Range(0, 64).Select(writer => Assert.ThrowsAsync<StorageFullException>(async () =>
        {
            for (int i = 0; i < 100_000; i++) await client.PutAsync($"{writer}/{i}".PadRight(1000, 'k'), "v");
        })));
    }

    private async Task<int> ReportedLimitAsync()
    {
        string page = "";
        await RealCluster.UntilAsync(async () =>
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri($"http://{_cluster.Addresses[0]}/metrics"));
            page = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode;
        });
        string line = page.Split('\n').Single(line => line.StartsWith("dengine_client_connections_max", StringComparison.Ordinal));
        return int.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture);
    }
}
