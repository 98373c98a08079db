using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Limits;

public sealed class NativeClientTests
{
    private readonly byte[] _key = "long"u8.ToArray();

    [Fact]
    public async Task A_request_that_cannot_be_served_fails_without_affecting_other_requests()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "[raft.limits]\nmax_value_bytes = 16777216");
        await using DEngineClient bold = new(Options(cluster) with { ValueBytesMax = 16 << 20, KeyBytesMax = 10_000 });
        await using DEngineClient plain = new(Options(cluster));
        await bold.PutAsync(_key, new byte[8 << 20]);
        Assert.Equal(8 << 20, (await plain.GetAsync(_key))?.Value.Length);

        await cluster[1].TerminateAsync();
        cluster.Start(1, "env", "DENGINE__RAFT__LIMITS__MAX_VALUE_BYTES=1000");
        Task[] rejected =
        [
            bold.GetAsync(_key).AsTask(), bold.ScanAsync(_key).AsTask(),
            bold.PutAsync(_key, new byte[8 << 20]).AsTask(), bold.GetAsync(new byte[9000]).AsTask(),
        ];
        Assert.Equal("1", (await bold.GetAsync("first"))?.ValueText);
        foreach (Task request in rejected) await Assert.ThrowsAsync<InvalidRequestException>(() => request);
    }

    [Fact]
    public async Task Writes_succeed_after_a_session_eviction_and_a_disposed_client_closes_its_session()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "[raft.backpressure]\nmax_pending_writes = 20000");
        await using DEngineClient idle = new(Options(cluster));
        await idle.PutAsync("a", "0");
        FrameBuffer frames = new();
        for (ulong id = 0; id < 10_050; id++) MessageEncoder.Write(frames, new ClientCommand(id, EntryKind.RegisterSession));
        await using (await Flood.StartAsync(cluster.Addresses[0], 1, _ => [.. Flood.Hello(0), .. frames.WrittenSpan]))
            await UntilAsync(cluster, "applied_index", index => index >= 10_055);

        long[] revisions = await Task.WhenAll(Enumerable.Range(0, 50).Select(key => idle.PutAsync($"k{key}", "1").AsTask()));
        Assert.Equal(50, revisions.Distinct().Count());
        await UntilAsync(cluster, "sessions", sessions => sessions == 10_000);
        await idle.DisposeAsync();
        await UntilAsync(cluster, "sessions", sessions => sessions == 9_999);
    }

    [Fact]
    public async Task Infinite_and_maximal_timeouts_are_accepted_and_frozen_endpoints_are_skipped()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        using TcpListener frozen = new(IPAddress.Loopback, 0);
        frozen.Start();
        string[] endpoints = [$"{frozen.LocalEndpoint}", cluster.Addresses[0]];
        foreach (TimeSpan timeout in (TimeSpan[])[Timeout.InfiniteTimeSpan, TimeSpan.MaxValue])
        {
            await using DEngineClient client = new(new() { Endpoints = endpoints, RequestTimeout = timeout, SilenceTimeout = timeout });
            Assert.Equal(await client.PutAsync("a", "1"), (await client.GetAsync("a"))?.Revision);
        }
        Assert.Throws<ArgumentOutOfRangeException>(() => new DEngineClient(Options(cluster) with { RequestTimeout = TimeSpan.Zero }));
    }

    [Fact]
    public async Task A_cancelled_write_has_an_unknown_outcome_only_if_it_was_sent()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        await using DEngineClient connected = new(Options(cluster));
        await connected.PutAsync("a", "1");
        await cluster[1].SignalAsync("STOP");
        await using DEngineClient waiting = new(Options(cluster));
        using CancellationTokenSource cancel = new();
        (Task sent, Task unsent) = (connected.PutAsync("sent", "1", cancel.Token).AsTask(), waiting.PutAsync("unsent", "1", cancel.Token).AsTask());
        await cancel.CancelAsync();
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => sent);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => unsent);
        await cluster[1].SignalAsync("CONT");
        await waiting.PutAsync("later", "1");
        Assert.Null(await waiting.GetAsync("unsent"));
    }

    private static DEngineClientOptions Options(RealCluster cluster) =>
        new() { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit, SilenceTimeout = RealCluster.WaitLimit };

    private static Task UntilAsync(RealCluster cluster, string number, Func<long, bool> isSo) => RealCluster.UntilAsync(
        async () => isSo(JsonElement.Parse((await cluster.Run("cluster", "--json")).Out).GetProperty(number).GetInt64()));
}
