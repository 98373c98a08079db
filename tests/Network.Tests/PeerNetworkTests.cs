using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using DEngine.Core.Members;
using DEngine.Network.Peers;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.Tests;

namespace DEngine.Network.Tests;

public sealed class PeerNetworkTests
{
    private static readonly NodeId Self = new(1);
    private static readonly NodeId Peer = new(2);
    private static readonly DirectoryStamp Theirs = new(new NodeIdentity(7), new Incarnation(3, 4), default);

    [Fact]
    public async Task Frames_reach_the_peer_in_order_and_a_peer_that_comes_back_is_found_again()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var observer = new Observer();
        await using PeerNetwork network = Network(listener, observer, new TransportOptions());
        for (int round = 0; round < 3; round++)
        {
            using Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
            await TestWait.UntilAsync(() => network.IsConnected(Peer));
            for (byte i = 0; i < 100; i++) network.Send(Peer, [i]);
            network.Flush();
            Assert.Equal(Enumerable.Range(0, 100).Select(i => (byte)i), await ReceiveAsync(accepted, 100));
            accepted.Dispose();
            await TestWait.UntilAsync(() => !network.IsConnected(Peer));
        }

        Assert.Equal(0, network.DroppedFrames);
    }

    [Fact]
    public async Task A_peer_that_does_not_read_uses_bounded_memory_and_does_not_block_the_sender()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var limits = new TransportOptions { PeerPendingBytesMax = 1 << 20, PeerPendingFramesMax = 1000 };
        await using PeerNetwork network = Network(listener, new Observer(), limits);
        using Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        byte[] frame = new byte[64 << 10];
        for (int i = 0; i < 2000; i++)
        {
            network.Send(Peer, frame);
            network.Flush();
        }

        Assert.True(network.DroppedFrames > 1000);
    }

    [Fact]
    public async Task Heartbeats_overtake_what_the_peer_has_not_read()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        await using PeerNetwork network = Network(listener, new Observer(), new TransportOptions { UnacknowledgedTimeout = TimeSpan.FromMinutes(5) });
        using Socket unread = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        network.Send(Peer, new byte[16 << 20]);
        network.SendAhead(Peer, [7]);
        using Socket ahead = await AcceptAsync(listener, HandshakeStatus.Ok, role: ConnectionRole.Heartbeats);
        await TestWait.UntilAsync(() =>
        {
            network.SendAhead(Peer, [7]);
            network.Flush();
            return ahead.Available > 0;
        });
        Assert.Equal([7], await ReceiveAsync(ahead, 1));
    }

    [Fact]
    public async Task A_rejection_is_reported_once_until_it_changes()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var observer = new Observer();
        await using PeerNetwork network = Network(listener, observer, new TransportOptions { RedialMax = TimeSpan.FromMilliseconds(50) });
        for (int i = 0; i < 3; i++) (await AcceptAsync(listener, HandshakeStatus.WrongCluster)).Dispose();
        using Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
        await observer.UntilConnectedAsync();
        Assert.Equal(["refuses WrongCluster", "connected"], observer.Events);
    }

    /// <summary>The old machine has vanished silently, and its connection accepts no more frames. That must not delay the redial.</summary>
    [Fact]
    public async Task A_peer_that_restarted_elsewhere_is_redialed_although_frames_to_the_old_one_are_in_flight()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        await using PeerNetwork network = Network(listener, new Observer(), new TransportOptions { UnacknowledgedTimeout = TimeSpan.FromMinutes(5) });
        using Socket silent = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        for (long dropped = 0; dropped < 20; dropped = network.DroppedFrames - dropped)
        {
            // All of them are dropped when the sender is stuck.
            dropped = network.DroppedFrames;
            for (int i = 0; i < 20; i++)
            {
                network.Send(Peer, new byte[1 << 20]);
                network.Flush();
                await Task.Delay(5);
            }
        }

        network.OnPeerSeen(Peer, Theirs with { Incarnation = new Incarnation(4, 9) });
        (await AcceptAsync(listener, HandshakeStatus.Ok).WaitAsync(TestWait.Long)).Dispose();
    }

    /// <summary>Otherwise, in the meantime, a copy of the peer's directory that runs elsewhere would be mistaken for the peer (Z4).</summary>
    [Fact]
    public async Task The_incarnation_that_last_responded_stays_current_until_its_address_is_dialed_again()
    {
        Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        await using PeerNetwork network = Network(listener, new Observer(), new TransportOptions { RedialMax = TimeSpan.FromMilliseconds(50) });
        Assert.Equal(Incarnation.NotAsked, network.AnsweringAt(Peer));
        Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        Assert.Equal(Theirs.Incarnation, network.AnsweringAt(Peer));
        accepted.Dispose();
        await TestWait.UntilAsync(() => !network.IsConnected(Peer));
        Assert.Equal(Theirs.Incarnation, network.AnsweringAt(Peer));
        listener.Dispose();
        await TestWait.UntilAsync(() => network.AnsweringAt(Peer).IsNone);
    }

    /// <summary>A directory stamp from another cluster describes an unrelated log, so it is ignored (Z6).</summary>
    [Fact]
    public async Task The_directory_stamp_of_a_peer_that_rejects_the_handshake_is_passed_on_unless_it_is_from_another_cluster()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var observer = new Observer();
        await using PeerNetwork network = Network(listener, observer, new TransportOptions { RedialMax = TimeSpan.FromMilliseconds(50) });
        (await AcceptAsync(listener, HandshakeStatus.WrongCluster, "other")).Dispose();
        (await AcceptAsync(listener, HandshakeStatus.NumberTaken)).Dispose();
        using Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        Assert.Equal(2, observer.Handshakes.Count);
    }

    [Fact]
    public async Task A_peer_that_is_down_is_reported_once_however_often_it_is_dialled()
    {
        using Socket reserved = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var observer = new Observer();
        int port = ((IPEndPoint)reserved.LocalEndPoint!).Port;
        reserved.Dispose();
        await using (PeerNetwork network = Network(port, observer, new TransportOptions { RedialMax = TimeSpan.FromMilliseconds(20) }))
        {
            await TestWait.UntilAsync(() => !observer.Events.IsEmpty);
            int reportedAt = observer.FailedDials;
            await TestWait.UntilAsync(() => observer.FailedDials >= reportedAt + 10);
        }

        Assert.Equal(["lost"], observer.Events);
    }

    [Fact]
    public async Task A_peer_that_starts_a_little_later_is_not_reported()
    {
        using Socket reserved = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var address = (IPEndPoint)reserved.LocalEndPoint!;
        reserved.Dispose();
        var observer = new Observer();
        await using PeerNetwork network = Network(address.Port, observer, new TransportOptions { RedialMax = TestWait.Long });
        await TestWait.UntilAsync(() => observer.FailedDials >= 2);

        using Socket listener = TcpPort.Listen(address);
        using Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
        await observer.UntilConnectedAsync();
        Assert.Equal(["connected"], observer.Events);
    }

    /// <summary>The receiver validates frames against the handshake of their connection.</summary>
    [Fact]
    public async Task A_frame_is_sent_only_after_its_matching_handshake()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var observer = new Observer();
        await using PeerNetwork network = Network(listener, observer, new TransportOptions());
        using Socket first = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        network.SetDirectory(new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), new HistoryId(4, 5, 6)));
        network.Send(Peer, "frame"u8);
        network.Flush();
        Assert.Equal(0, await CountUntilClosedAsync(first));
        using Socket second = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => network.IsConnected(Peer));
        network.Send(Peer, "frame"u8);
        network.Flush();
        Assert.Equal("frame"u8.ToArray(), await ReceiveAsync(second, 5));
        Assert.Equal(["connected", "connected"], observer.Events);
    }

    /// <summary>A task that throws ends silently unless its exception is observed.</summary>
    [Fact]
    public async Task A_link_that_ends_with_an_unexpected_exception_reports_it()
    {
        using Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        var observer = new Observer { OnConnected = () => throw new InvalidOperationException("for the test") };
        await using PeerNetwork network = Network(listener, observer, new TransportOptions());
        using Socket accepted = await AcceptAsync(listener, HandshakeStatus.Ok);
        await TestWait.UntilAsync(() => observer.Events.Contains("fatal for the test"));
    }

    private static PeerNetwork Network(Socket listener, Observer observer, TransportOptions options) =>
        Network(((IPEndPoint)listener.LocalEndPoint!).Port, observer, options);

    private static PeerNetwork Network(int port, Observer observer, TransportOptions options)
    {
        var own = new HandshakeIdentity { ClusterId = "test", Node = Self };

        // A slow test machine must not look like a lost peer.
        TransportOptions patient = options with { ConnectTimeout = TestWait.Long };
        var network = new PeerNetwork(
            own, patient, observer, error => observer.Events.Enqueue($"fatal {error.Message}"),
            (peer, _) => observer.Handshakes.Enqueue(peer));
        network.SetRoutes([new PeerRoute(Peer, [$"127.0.0.1:{port}"])]);
        network.Start();
        return network;
    }

    private static async Task<Socket> AcceptAsync(Socket listener, HandshakeStatus status, string cluster = "test", ConnectionRole role = ConnectionRole.Peer)
    {
        while (true)
        {
            Socket accepted = await listener.AcceptAsync().WaitAsync(TestWait.Long);
            byte[] buffer = new byte[Handshake.HelloBytesMax];
            if (await ReadHelloAsync(accepted, buffer) is not { } hello)
            {
                // On a starved machine the dialer may have given up before its hello was read. It then dials again.
                accepted.Dispose();
                continue;
            }

            Assert.Equal((role, Self, Peer), (hello.Role, hello.Sender, hello.Target));
            var theirs = new HandshakeIdentity { ClusterId = cluster, Node = Peer, Directory = Theirs };
            ServerHello response = HandshakePolicy.Answer(hello, theirs) with { Status = status };
            await accepted.SendAsync(buffer.AsMemory(0, Handshake.Write(buffer, response)));
            return accepted;
        }
    }

    /// <summary>Returns the dialer's hello, or null if it has closed the connection.</summary>
    private static async Task<ClientHello?> ReadHelloAsync(Socket accepted, byte[] buffer)
    {
        int received = 0;
        while (true)
        {
            int count = await accepted.ReceiveAsync(buffer.AsMemory(received)).AsTask().WaitAsync(TestWait.Long);
            if (count == 0) return null;
            received += count;
            if (Handshake.Parse(buffer.AsSpan(0, received), out ClientHello? hello, out _) != HelloStatus.NeedMore) return hello;
        }
    }

    internal static async Task<int> CountUntilClosedAsync(Socket socket)
    {
        using var deadline = new CancellationTokenSource(TestWait.Long);
        byte[] buffer = new byte[100];
        int total = 0;
        try
        {
            while (await socket.ReceiveAsync(buffer, deadline.Token) is > 0 and var count) total += count;
        }
        catch (SocketException)
        {
            // A reset also counts as closed.
        }

        return total;
    }

    private static async Task<byte[]> ReceiveAsync(Socket socket, int count)
    {
        byte[] bytes = new byte[count];
        for (int received = 0; received < count;)
        {
            int more = await socket.ReceiveAsync(bytes.AsMemory(received)).AsTask().WaitAsync(TestWait.Long);
            if (more == 0) throw new EndOfStreamException($"the connection ended after {received} of {count} bytes");
            received += more;
        }

        return bytes;
    }

    internal sealed class Observer : ITransportObserver
    {
        private int _failedDials;

        public ConcurrentQueue<string> Events { get; } = new();

        public int FailedDials => Volatile.Read(ref _failedDials);

        /// <summary>Why peers were reported as lost.</summary>
        public ConcurrentQueue<string> Reasons { get; } = new();

        /// <summary>The peers that have sent their directory stamp.</summary>
        public ConcurrentQueue<NodeId> Handshakes { get; } = new();

        public Action OnConnected { get; init; } = () => { };

        /// <summary>A link counts as connected a moment before its observer is notified, so a test of the events waits for the event.</summary>
        public Task UntilConnectedAsync() => TestWait.UntilAsync(() => Events.Contains("connected"));

        public void OnPeerConnected(NodeId peer, string address)
        {
            OnConnected();
            Events.Enqueue("connected");
        }

        public void OnPeerLost(NodeId peer, string address, string reason)
        {
            Reasons.Enqueue(reason);
            Events.Enqueue("lost");
        }

        public void OnDialFailed(NodeId peer, string address, string reason) => Interlocked.Increment(ref _failedDials);

        public void OnPeerRefuses(NodeId peer, string address, ServerHello answer) => Events.Enqueue($"refuses {answer.Status}");

        public void OnConnectionRefused(string source, string reason, int more) => Events.Enqueue("refused");

        public void OnPeerTwice(NodeId peer, string source) => Events.Enqueue($"twice {peer}");

        public void OnConnectionFailed(string source, Exception fault) => Events.Enqueue("failed");

        public void OnListenerTrouble(string reason) => Events.Enqueue("trouble");
    }
}
