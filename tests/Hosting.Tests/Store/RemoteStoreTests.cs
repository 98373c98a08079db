using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using static DEngine.Txn;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Ranges, transactions and leases through <see cref="DEngineClient"/>.</summary>
public sealed class RemoteStoreTests
{
    [Fact]
    public async Task Many_full_pages_can_be_requested_concurrently()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        for (byte key = 0; key < 5; key++) await remote.PutAsync(new[] { key }, new byte[(1 << 20) - 49]);
        RangeResult[] pages = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => remote.GetRangeAsync(KeyRange.All).AsTask()));
        Assert.All(pages, page => Assert.Equal((4, true), (page.Entries.Count, page.More)));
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

        Assert.InRange(await socket.ReceiveAsync(new byte[1024]).WaitAsync(EngineCluster.WaitLimit), 1, hello.FrameBytesMax);
        Assert.Equal("v", (await cluster.Any.Client.GetAsync("0"))?.ValueText);
    }

    [Fact]
    public async Task A_node_sends_a_watch_as_much_as_its_client_has_given_credit_for_in_advance()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => cluster.Any.Client.PutAsync("a", new string('v', 5000)).AsTask()));
        var hello = new ClientHello
        {
            VersionMin = 1,
            VersionMax = Handshake.ClientVersion,
            Role = ConnectionRole.Client,
            ClusterId = "",
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = 8 << 20,
        };
        using Socket socket = (await TcpSockets.ConnectAsync("127.0.0.1", cluster.PortOf(1), hello, new ConnectionOptions(), CancellationToken.None)).Socket;
        var frames = new FrameBuffer();
        MessageEncoder.Write(frames, new ClientWatch(1), new(StoreCodec.Encode(new WatchRequest(KeyRange.Key("a"), new() { FromRevision = 1 })).Span));
        MessageEncoder.Write(frames, new ClientWatchCredit(1, 3 << 20));

        await socket.SendAsync(frames.WrittenMemory);

        await using var stream = new NetworkStream(socket);
        await stream.ReadExactlyAsync(new byte[200 * 5000]).AsTask().WaitAsync(EngineCluster.WaitLimit);
    }

    [Fact]
    public async Task A_node_of_wire_version_2_is_not_sent_requests_that_it_cannot_parse()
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
        new(new DEngineClientOptions { Endpoints = endpoints, RequestTimeout = EngineCluster.WaitLimit });

    internal static async Task<string> CodeOfAsync(Task call) =>
        (await Assert.ThrowsAnyAsync<DEngineException>(() => call.WaitAsync(EngineCluster.WaitLimit))).Code;
}
