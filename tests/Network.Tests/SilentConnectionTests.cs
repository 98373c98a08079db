using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Core.Members;
using DEngine.Network.Clients;
using DEngine.Network.Peers;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Tests;
using DEngine.Runtime.Tests.EventLoop;
using DEngine.Storage;

namespace DEngine.Network.Tests;

/// <summary>
/// Tests connections between peers that are open but carry nothing, as with a proxy that hangs. The dialing node detects this through
/// receipts, in which the receiving node regularly reports how many bytes it has received.
/// </summary>
public sealed class SilentConnectionTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly NodeId Dialler = new(2);
    private static readonly NodeId Target = new(1);

    private static readonly TransportOptions Quick = new()
    {
        PeerSilenceTimeout = TimeSpan.FromMilliseconds(400),
        ReceiptInterval = TimeSpan.FromMilliseconds(20),
        ConnectTimeout = TestWait.Long,
    };

    /// <summary>The loop is not started, so tasks read its sockets, and frames stay in its inbox until that is full.</summary>
    private readonly LoopAlone _alone = new(new MemoryLog(), new NodeLoopOptions { InboxBytesMax = 1 << 20, PollsSockets = false }, isStarted: false);
    private readonly PeerNetworkTests.Observer _observer = new();
    private readonly TcpPort _port;
    private readonly int _number;

    public SilentConnectionTests()
    {
        Listeners listeners = Listeners.Open([IPAddress.Loopback], 0);
        _number = listeners.Port;
        _port = new TcpPort(listeners, new TcpPortServices
        {
            Identity = new HandshakeIdentity { ClusterId = "test", Node = Target },
            Clients = new ClientServices(_alone.Loop, _alone.Store, (_, _) => true, asked => asked),
            Observer = new PeerNetworkTests.Observer(),
            OnFatal = _alone.Fatal.Enqueue,
            OnPeerSeen = (_, _) => { },
        }, Quick);
        _port.Start();
    }

    private static byte[] Frame
    {
        get
        {
            var frame = new FrameBuffer();
            MessageEncoder.Write(frame, new Heartbeat(Term: 1, CommitIndex: 0, Round: 1));
            return frame.WrittenSpan.ToArray();
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        // Only a loop that has run closes its inbox, for which a connection may be waiting.
        _alone.Loop.Start();
        await _alone.DisposeAsync();
        await _port.DisposeAsync().AsTask().WaitAsync(TestWait.Long);
    }

    async ValueTask IAsyncDisposable.DisposeAsync() => await DisposeAsync();

    [Fact]
    public async Task An_idle_connection_that_a_proxy_has_stalled_is_reported_and_reestablished()
    {
        using var proxy = new LoopbackProxy(_number);
        await using PeerNetwork network = Dial(proxy);
        await _observer.UntilConnectedAsync();
        int before = proxy.Pipes.Count;
        proxy.Pipes[^1].Stall();

        await TestWait.UntilAsync(() => proxy.Pipes.Count > before && network.IsConnected(Target));
        Assert.Contains("lost", _observer.Events);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task One_of_a_peers_two_connections_that_is_dead_in_one_direction_is_reestablished(int dead)
    {
        using var proxy = new LoopbackProxy(_number);
        await using PeerNetwork network = Dial(proxy);
        await UntilSendingAsync(network, () => proxy.Pipes.Count >= 2 && _port.Connections >= 2);
        await TestWait.UntilAsync(() => network.IsConnected(Target));
        proxy.Pipes[dead].Stall(bothWays: false);

        await UntilSendingAsync(network, () => proxy.Pipes.Count > 2 && _observer.Events.Contains("lost"));
    }

    [Fact]
    public async Task Receipts_count_the_bytes()
    {
        using Socket current = await HandshakeAsync();
        await current.SendAsync(Frame);

        await UntilReceiptAsync(current, receipt => receipt == new Receipt(Frame.Length, IsHeldUp: false));
    }

    [Fact]
    public async Task A_node_whose_inbox_is_full_reports_it_in_its_receipts()
    {
        using Socket socket = await HandshakeAsync();
        byte[] frame = Frame;
        Task flood = socket.SendAsync(Enumerable.Repeat(frame, 50_000).SelectMany(bytes => bytes).ToArray());
        await UntilReceiptAsync(socket, receipt => receipt.IsHeldUp);
        socket.Dispose();
        await Task.WhenAny(flood);
    }

    private static Task UntilSendingAsync(PeerNetwork network, Func<bool> condition) => TestWait.UntilAsync(() =>
    {
        network.Send(Target, Frame);
        network.SendAhead(Target, Frame);
        network.Flush();
        return condition();
    });

    private static async Task UntilReceiptAsync(Socket socket, Func<Receipt, bool> isAwaited)
    {
        using var timeout = new CancellationTokenSource(TestWait.Long);
        using var stream = new NetworkStream(socket, ownsSocket: false);
        byte[] bytes = new byte[Receipt.Bytes];
        do await stream.ReadExactlyAsync(bytes, timeout.Token);
        while (!isAwaited(Receipt.Read(bytes)));
    }

    private PeerNetwork Dial(LoopbackProxy proxy)
    {
        var network = new PeerNetwork(new HandshakeIdentity { ClusterId = "test", Node = Dialler }, Quick, _observer, _alone.Fatal.Enqueue);
        network.SetRoutes([new PeerRoute(Target, [proxy.Address])]);
        network.Start();
        return network;
    }

    private async Task<Socket> HandshakeAsync()
    {
        var hello = new ClientHello
        {
            VersionMin = 1,
            VersionMax = Handshake.PeerVersion,
            Role = ConnectionRole.Peer,
            ClusterId = "test",
            Sender = Dialler,
            Target = Target,
            FrameBytesMax = FrameFormat.PeerFrameBytesMax,
        };
        (Socket socket, ServerHello response) = await TcpSockets.ConnectAsync("127.0.0.1", _number, hello, Quick, CancellationToken.None);
        Assert.Equal((HandshakeStatus.Ok, Handshake.PeerVersion), (response.Status, response.Version));
        return socket;
    }
}
