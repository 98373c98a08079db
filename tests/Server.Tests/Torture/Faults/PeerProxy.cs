using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Server.Tests.Torture.Faults;

/// <summary>
/// A proxy at a node's address in the membership, so that partitions need no root privileges. A node sends its messages on connections that it has
/// opened itself, so a cut is one-way. Bytes wait while their link is cut, as they do in TCP.
/// </summary>
internal sealed class PeerProxy : IDisposable
{
    /// <summary>The offset of the sender's node id in a client hello (docs/internals/wire-format.md).</summary>
    private const int SenderOffset = 12;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly CancellationTokenSource _closing = new();
    private volatile ImmutableHashSet<int> _cutSenders = [];

    public PeerProxy(int nodePort)
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Address = $"{_listener.LocalEndPoint}";
        _ = AcceptAsync(nodePort, _closing.Token);
    }

    public string Address { get; }

    /// <summary>From now on the node receives messages from all peers except these.</summary>
    public void Cut(params IEnumerable<int> senders) => _cutSenders = [.. senders];

    public void Dispose()
    {
        _closing.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync(int nodePort, CancellationToken closing)
    {
        while (true) _ = ForwardAsync(await _listener.AcceptAsync(closing), nodePort, closing);
    }

    /// <summary>An error at either end closes both ends, and affects no other connection.</summary>
    private async Task ForwardAsync(Socket accepted, int nodePort, CancellationToken closing)
    {
        using NetworkStream near = new(accepted, ownsSocket: true);
        using TcpClient node = new(AddressFamily.InterNetwork) { NoDelay = true };
        accepted.NoDelay = true;
        byte[] hello = new byte[SenderOffset + sizeof(int)];
        await near.ReadExactlyAsync(hello, closing);
        int sender = BinaryPrimitives.ReadInt32LittleEndian(hello.AsSpan(SenderOffset));
        await UntilLinkedAsync(sender, closing);
        await node.ConnectAsync(IPAddress.Loopback, nodePort, closing);
        NetworkStream far = node.GetStream();
        await far.WriteAsync(hello, closing);
        await Task.WhenAny(PumpAsync(near, far, sender, closing), PumpAsync(far, near, sender, closing));
    }

    private async Task PumpAsync(NetworkStream from, NetworkStream to, int sender, CancellationToken closing)
    {
        byte[] buffer = new byte[64 << 10];
        for (int count = -1; count != 0;)
        {
            count = await from.ReadAsync(buffer, closing);
            await UntilLinkedAsync(sender, closing);
            await to.WriteAsync(buffer.AsMemory(0, count), closing);
        }
    }

    private async Task UntilLinkedAsync(int sender, CancellationToken closing)
    {
        while (_cutSenders.Contains(sender)) await Task.Delay(50, closing);
    }
}
