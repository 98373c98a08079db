using System.Net;
using System.Net.Sockets;
using DEngine.Core.StateMachine;
using DEngine.Engine;

namespace DEngine.Hosting.Tests.Engine;

public sealed class SlowStartTests
{
    [Fact]
    public async Task A_node_that_is_applying_its_log_reports_its_progress_to_health_checks_and_defers_other_requests()
    {
        await using var cluster = new EngineCluster(1, options => options.Snapshot.Enable = false);
        using var mayApply = new ManualResetEventSlim(initialState: true);
        var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var handed = new TaskCompletionSource<Socket>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (EmbeddedEngine before = await EmbeddedEngine.StartAsync(cluster.OptionsOf(1), Services()))
        {
            await before.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            await before.StateMachine<BlockingMachine>().ProposeAsync(1);
        }

        mayApply.Reset();
        Task<EmbeddedEngine> starting = Task.Run(() => EmbeddedEngine.StartAsync(cluster.OptionsOf(1), Services()));
        using var other = new TcpClient();
        try
        {
            await isHeld.Task.WaitAsync(EngineCluster.WaitLimit);
            await other.ConnectAsync(IPAddress.Loopback, cluster.PortOf(1));
            await other.Client.SendAsync("GET /get?key=a HTTP/1.1\r\n\r\n"u8.ToArray());
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{cluster.PortOf(1)}") };
            Assert.Contains("alive", await http.GetStringAsync(new Uri("/healthz", UriKind.Relative)), StringComparison.Ordinal);
            using HttpResponseMessage ready = await http.GetAsync(new Uri("/readyz", UriKind.Relative));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
            Assert.Matches(@"not_ready.*still starting: it has applied \d+ of \d+ entries", await ready.Content.ReadAsStringAsync());
        }
        finally
        {
            mayApply.Set();
        }

        await using EmbeddedEngine engine = await starting;
        using Socket kept = await handed.Task.WaitAsync(EngineCluster.WaitLimit);
        byte[] request = new byte[8];
        await kept.ReceiveAsync(request);
        Assert.Equal("GET /get"u8, request);

        EngineServices Services() => new()
        {
            HttpConnections = handed.TrySetResult,
            Progress = new StartupProgress(),
            StateMachines = new Dictionary<string, Func<IStateMachine>> { ["slow"] = () => new BlockingMachine(OnApply) },
        };

        void OnApply()
        {
            if (!mayApply.IsSet) isHeld.TrySetResult();
            mayApply.Wait();
        }
    }
}
