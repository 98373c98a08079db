using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Network.Clients;
using DEngine.Network.Peers;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.Tests;
using DEngine.Runtime.Tests.EventLoop;
using DEngine.Storage;

namespace DEngine.Network.Tests;

/// <summary>Two processes claim the same node id, because one runs on a copy of the other's data directory. Both dial a third node.</summary>
public sealed class PeerTwiceTests
{
    private static readonly NodeId Self = new(1);
    private static readonly NodeId Peer = new(2);

    /// <summary>Each process used to close the other's connection and redial, endlessly, so the member was cut off by its copy.</summary>
    [Fact]
    public async Task A_copy_of_a_members_directory_does_not_cut_the_member_off()
    {
        await using var alone = new LoopAlone(new MemoryLog());
        Socket listener = TcpPort.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        int number = ((IPEndPoint)listener.LocalEndPoint!).Port;
        var observer = new PeerNetworkTests.Observer();
        await using var port = new TcpPort(listener, new TcpPortServices
        {
            Identity = new HandshakeIdentity { ClusterId = "test", Node = Self },
            Clients = new ClientServices(alone.Loop, alone.Store, (_, _) => true, asked => asked),
            Observer = observer,
            OnFatal = alone.Fatal.Enqueue,
            OnPeerSeen = (_, _) => { },
        }, new TransportOptions { ReceiptInterval = TimeSpan.FromMilliseconds(5) });
        port.Start();

        var member = new DirectoryStamp(new NodeIdentity(7), new Incarnation(6, 60), default, new PastLives(50));
        using Socket first = await HandshakeAsync(number, member);
        using Socket copy = await HandshakeAsync(number, member with { Incarnation = new Incarnation(6, 61) });
        await TestWait.UntilAsync(() => !observer.Events.IsEmpty);
        Assert.Equal([$"twice {Peer}"], observer.Events);

        // When the member itself dials again, its previous connection is closed, and the copy's is not.
        using Socket again = await HandshakeAsync(number, member);
        await PeerNetworkTests.CountUntilClosedAsync(first);
        await TestWait.UntilAsync(() => port.Connections == 2);
        await AssertOpenAsync(copy).WaitAsync(TestWait.Long);
        await AssertOpenAsync(again).WaitAsync(TestWait.Long);
    }

    /// <summary>Sends one byte and waits for its receipt. Reading throws if the node has closed the connection.</summary>
    private static async Task AssertOpenAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: false);
        await stream.WriteAsync(new byte[1]);
        byte[] receipt = new byte[Receipt.Bytes];
        do await stream.ReadExactlyAsync(receipt);
        while (Receipt.Read(receipt).ReceivedBytes == 0);
    }

    private static async Task<Socket> HandshakeAsync(int port, DirectoryStamp stamp)
    {
        var hello = new ClientHello
        {
            VersionMin = Handshake.WireVersion,
            VersionMax = Handshake.WireVersion,
            Role = ConnectionRole.Peer,
            ClusterId = "test",
            Sender = Peer,
            Target = Self,
            FrameBytesMax = FrameFormat.PeerFrameBytesMax,
            Directory = stamp,
        };
        (Socket socket, ServerHello response) =
            await TcpSockets.ConnectAsync("127.0.0.1", port, hello, new TransportOptions { ConnectTimeout = TestWait.Long }, CancellationToken.None);
        Assert.Equal(HandshakeStatus.Ok, response.Status);
        return socket;
    }
}
