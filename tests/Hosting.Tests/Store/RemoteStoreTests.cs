using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using static DEngine.Txn;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Ranges, transactions and leases through <see cref="DEngineClient"/>.</summary>
public sealed class RemoteStoreTests
{
    [Fact]
    public async Task A_remote_client_is_answered_as_an_embedded_one_is()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        long stocked = await remote.PutAsync("stock", "3");
        LeaseInfo lease = await remote.GrantLeaseAsync(TimeSpan.FromHours(1), id: -7);
        TxnResult sold = await remote.CommitAsync(
            If(Value("stock").Is("3")).Then(Get("stock"), Put("stock", "2", new() { Lease = lease.Id }), Put("order", "book"), Get("stock")));
        Assert.Equal((true, "3", "2"), (sold.Succeeded, sold.Responses[0].Entry?.ValueText, sold.Responses[3].Entry?.ValueText));

        async Task<string[]> ReadAsync(IKeyValueClient store) =>
        [
            Show((await store.GetAsync("stock"))!.Value),
            Show((await store.GetAtAsync("stock", stocked))!.Value),
            .. (await store.ScanAsync("")).Entries.Select(Show),
            ShowPage(await store.GetRangeAsync(KeyRange.All, new() { Descending = true, Limit = 1, WithCount = true })),
            .. (await store.CommitAsync(If(Absent("order")).Else(Get(KeyRange.All)))).Responses[0].Entries.Select(Show),
            .. (await store.GetLeaseAsync(lease.Id, withKeys: true))!.Keys.Select(key => Convert.ToHexString(key.Span)),
            .. (await store.ListLeasesAsync().ToListAsync()).Select(listed => $"{listed.Id} {listed.TimeToLive} {listed.KeyCount}"),
        ];

        string[] seen = await ReadAsync(remote);
        Assert.Equal(await ReadAsync(cluster.Any.Client), seen);
        Assert.Equal($"stock=2 {stocked}..{sold.Revision} version 2 lease -7", seen[0]);

        Assert.Equal(lease.TimeToLive, (await remote.RenewLeaseAsync(lease.Id))?.TimeToLive);
        Assert.True(await remote.RevokeLeaseAsync(lease.Id));
        await Assert.ThrowsAsync<LeaseNotFoundException>(() => remote.PutAsync("a", "1", new PutOptions { Lease = lease.Id }).AsTask());
        var future = new RangeOptions { Revision = 1 << 30, Consistency = ReadConsistency.Eventual };
        Assert.Equal(ErrorCodes.FutureRevision, await CodeOfAsync(remote.GetRangeAsync("a", future).AsTask()));
        await remote.CompactAsync(sold.Revision);
        Assert.Equal(sold.Revision, (await Assert.ThrowsAsync<RevisionCompactedException>(() => remote.GetAtAsync("stock", stocked).AsTask())).CompactRevision);
    }

    [Fact]
    public async Task Many_full_pages_may_be_asked_for_at_once()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        for (byte key = 0; key < 5; key++) await remote.PutAsync(new[] { key }, new byte[(1 << 20) - 49]);
        RangeResult[] pages = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => remote.GetRangeAsync(KeyRange.All).AsTask()));
        Assert.All(pages, page => Assert.Equal((4, true), (page.Entries.Count, page.More)));
    }

    [Fact]
    public async Task The_node_holds_requests_to_its_own_limits()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Limits.MaxKeyBytes = 16);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        string key = new('k', 17);
        Assert.Equal(ErrorCodes.TooLarge, await CodeOfAsync(remote.GetRangeAsync(key).AsTask()));
        Assert.Equal(ErrorCodes.TooLarge, await CodeOfAsync(remote.CommitAsync(If(Exists(key))).AsTask()));
        Assert.Equal(ErrorCodes.TooLarge, await CodeOfAsync(remote.WatchAsync(key).FirstAsync().AsTask()));
        Assert.Equal(ErrorCodes.InvalidRequest, await CodeOfAsync(remote.CommitAsync(Do(Put(key, "v"))).AsTask()));
        Assert.Empty((await remote.GetRangeAsync(KeyRange.All)).Entries);
    }

    [Fact]
    public async Task A_reply_that_exceeds_the_frames_of_its_client_does_not_stop_the_node()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        var hello = new ClientHello
        {
            VersionMin = 1,
            VersionMax = 1,
            Role = ConnectionRole.Client,
            ClusterId = "",
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = FrameFormat.MessageOverheadBytesMax,
        };
        using Socket socket = (await TcpSockets.ConnectAsync("127.0.0.1", cluster.PortOf(1), hello, new ConnectionOptions(), CancellationToken.None)).Socket;
        var command = new StoreCommand.Transact(Do(Enumerable.Range(0, StoreLimits.OperationsMax).Select(key => Put($"{key}", "v"))));
        var frames = new FrameBuffer();
        MessageEncoder.Write(frames, new ClientCommand(1, EntryKind.Command), new(command.Encode().Fill(sessionId: 0, sequence: 0, acknowledgedBelow: 0).Span));
        await socket.SendAsync(frames.WrittenMemory);

        Assert.InRange(await socket.ReceiveAsync(new byte[1024]).WaitAsync(EngineCluster.Patience), 1, hello.FrameBytesMax);
        Assert.Equal("v", (await cluster.Any.Client.GetAsync("0"))?.ValueText);
        Assert.Empty(cluster.Fatal);
    }

    [Fact]
    public async Task A_node_of_wire_version_2_is_not_asked_what_it_cannot_read()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using DEngineClient remote = Connect($"{listener.LocalEndpoint}");
        using Socket node = await listener.AcceptSocketAsync();
        byte[] bytes = new byte[Handshake.HelloBytesMax];
        var hello = new ServerHello { Version = 2, Status = HandshakeStatus.Ok, ClusterId = "old", Node = new NodeId(1), FrameBytesMax = 1 << 20 };
        await node.SendAsync(bytes.AsMemory(0, Handshake.Write(bytes, hello)));

        Assert.Equal(ErrorCodes.UpgradeRequired, await CodeOfAsync(remote.GetRangeAsync("a").AsTask()));
        Assert.Equal(ErrorCodes.UpgradeRequired, await CodeOfAsync(remote.WatchAsync("a").FirstAsync().AsTask()));
    }

    internal static DEngineClient Connect(params string[] endpoints) =>
        new(new DEngineClientOptions { Endpoints = endpoints, RequestTimeout = EngineCluster.Patience });

    internal static async Task<string> CodeOfAsync(Task call) => (await Assert.ThrowsAnyAsync<DEngineException>(() => call.WaitAsync(EngineCluster.Patience))).Code;

    private static string ShowPage(RangeResult page) => $"{string.Join(", ", page.Entries.Select(Show))} {page.More} {page.Count} {page.StoreRevision}";

    private static string Show(KeyValueEntry entry) =>
        $"{entry.KeyText}={entry.ValueText} {entry.CreateRevision}..{entry.Revision} version {entry.Version} lease {entry.Lease}";
}
