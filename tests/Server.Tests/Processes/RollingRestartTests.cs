using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Services;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Processes;

/// <summary>The callers never retry. Like any client with a node list, they try the next node only if a request was certainly not accepted.</summary>
public sealed class RollingRestartTests
{
    private const int CallersPerFrontEnd = 6;

    [Fact]
    public async Task Stopping_each_node_in_turn_fails_no_write_of_any_API()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3);
        await cluster.PutAsync("ready", "1");
        using CancellationTokenSource enough = new();
        ConcurrentQueue<string> failures = new();
        Func<RealCluster, int, Func<Func<Task>, Task>, Task>[] frontEnds = [ByGrpcAsync, ByHttpAsync, NativelyAsync];
        long[] done = new long[frontEnds.Length * CallersPerFrontEnd];
        Task[] callers =
            [.. Enumerable.Range(0, done.Length).Select(caller => frontEnds[caller / CallersPerFrontEnd](cluster, caller, put => RepeatAsync(caller, put)))];

        await UntilAllHaveWrittenAsync();
        int leader = await cluster.LeaderAsync();
        foreach (int node in (int[])[leader, (leader % 3) + 1, ((leader + 1) % 3) + 1])
        {
            Assert.Equal(0, await cluster[node].TerminateAsync());
            cluster.Start(node);
            Assert.Equal(0, (await CommandLine.Session.Run("put", "back", "1", "-e", cluster.Addresses[node - 1], "--wait", "--timeout", "60")).ExitCode);
            await UntilAllHaveWrittenAsync();
        }

        await enough.CancelAsync();
        await Task.WhenAll(callers);
        Assert.True(failures.IsEmpty, string.Join('\n', failures.Distinct()));

        Task UntilAllHaveWrittenAsync()
        {
            long[] before = [.. done];
            return RealCluster.UntilAsync(() => Task.FromResult(done.Zip(before).All(static counts => counts.First > counts.Second + 20)));
        }

        async Task RepeatAsync(int caller, Func<Task> put)
        {
            while (!enough.IsCancellationRequested)
            {
                try
                {
                    await put();
                    Interlocked.Increment(ref done[caller]);
                }
                catch (Exception error) when (error is RpcException or HttpRequestException or DEngineException)
                {
                    failures.Enqueue($"{error.GetType().Name}: {error.Message} {error.InnerException?.Message}");
                }
            }
        }
    }

    [Fact]
    public async Task A_write_that_arrives_during_startup_waits_for_it()
    {
        using RealCluster cluster = await RealCluster.StartAsync(1);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        for (int round = 0; round < 5; round++)
        {
            await cluster[1].KillAsync();
            cluster.Start(1);
            await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(PutAsync))).WaitAsync(RealCluster.WaitLimit);
        }

        async Task PutAsync()
        {
            using HttpRequestMessage put = new(HttpMethod.Post, $"http://{cluster.Addresses[0]}/put")
            {
                Content = new StringContent("""{"key":"k","value":""}"""),
            };
            put.Headers.ConnectionClose = true;
            try
            {
                using HttpResponseMessage response = await http.SendAsync(put);
                Assert.DoesNotContain("still starting", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            }
            catch (HttpRequestException rejected) when (WasNotAccepted(rejected))
            {
                await Task.Delay(1);
                await PutAsync();
            }
        }
    }

    [Fact]
    public async Task A_stopping_node_leaves_its_client_a_second_to_read_the_last_GOAWAY()
    {
        const byte Settings = 4, GoAway = 7;
        using RealCluster cluster = await RealCluster.StartAsync(1);
        await cluster.PutAsync("ready", "1");
        using TcpClient client = new() { NoDelay = true };
        await client.ConnectAsync(IPEndPoint.Parse(cluster.Addresses[0]));
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync((byte[])[.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, Settings, 0, 0, 0, 0, 0]);
        await ReadUntilAsync(Settings);

        var since = Stopwatch.StartNew();
        Task<int> stopped = cluster[1].TerminateAsync();
        await ReadUntilAsync(GoAway);
        await stream.CopyToAsync(Stream.Null);

        Assert.InRange(since.ElapsedMilliseconds, 950, long.MaxValue);
        Assert.Equal(0, await stopped);

        async Task ReadUntilAsync(byte type)
        {
            for (byte[] head = new byte[9]; head[3] != type; await stream.ReadExactlyAsync(new byte[(head[1] << 8) | head[2]]))
                await stream.ReadExactlyAsync(head);
        }
    }

    private static async Task ByGrpcAsync(RealCluster cluster, int first, Func<Func<Task>, Task> repeat)
    {
        GrpcChannel[] nodes = [.. cluster.Addresses.Select(static address => GrpcChannel.ForAddress(
            $"http://{address}", new() { HttpClient = new HttpClient(new SocketsHttpHandler { UseProxy = false }), DisposeHttpClient = true }))];
        await repeat(() => AtAnyAsync(ref first, node => new KV.KVClient(nodes[node]).PutAsync(new() { Key = GrpcNode.Utf8("grpc") }).ResponseAsync));
        Array.ForEach(nodes, static node => node.Dispose());
    }

    private static async Task ByHttpAsync(RealCluster cluster, int first, Func<Func<Task>, Task> repeat)
    {
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false });
        await repeat(() => AtAnyAsync(ref first, async node =>
        {
            using StringContent body = new("""{"key":"http","value":""}""");
            using HttpResponseMessage response = await client.PostAsync($"http://{cluster.Addresses[node]}/put", body);
            if (response.StatusCode != HttpStatusCode.OK) throw new HttpRequestException(await response.Content.ReadAsStringAsync());
        }));
    }

    private static async Task NativelyAsync(RealCluster cluster, int first, Func<Func<Task>, Task> repeat)
    {
        await using DEngineClient client = DEngineClient.Connect($"{cluster.Addresses[first % 3]},{cluster.Endpoints}");
        await repeat(async () => await client.PutAsync("native", ""));
    }

    /// <summary>Starts each request at the next node in turn, so that every node has busy connections when it is stopped.</summary>
    private static Task AtAnyAsync(ref int turn, Func<int, Task> put) => TryNodesInTurnAsync(turn++, put);

    private static async Task TryNodesInTurnAsync(int first, Func<int, Task> put)
    {
        for (int turn = first; ; turn++)
        {
            try
            {
                await put(turn % 3);
                return;
            }
            catch (Exception error) when (WasNotAccepted(error) && turn < first + 2)
            {
            }
        }
    }

    /// <summary>
    /// Whether the request failed to connect, and so was certainly not accepted. This covers a call above the last stream id of a GOAWAY, because the
    /// HTTP library retries such a call itself, and then finds the port closed.
    /// </summary>
    private static bool WasNotAccepted(Exception? error) => error is not null
        && (error is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
            or HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
            || WasNotAccepted(error.InnerException));
}
