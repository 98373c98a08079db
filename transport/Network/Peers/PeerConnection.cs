using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Core.EventLoop;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.EventLoop;

namespace DEngine.Network.Peers;

/// <summary>An accepted connection of a peer: verified frames go to the loop, as many at a time as have come. Only receipts are sent on it.</summary>
internal sealed class PeerConnection(Socket socket, ClientHello hello, NodeLoop loop, TransportOptions options, Action<NodeId, MessageKind>? onHeard)
{
    private readonly bool _sendsReceipts = hello.VersionMax >= Receipt.WireVersion;
    private long _receivedBytes;
    private volatile bool _isHeldUp;

    /// <summary>Until the other side closes, or sends what is no frame; then the result says what.</summary>
    public async Task<string?> RunAsync(ReadOnlyMemory<byte> received)
    {
        using var ending = new CancellationTokenSource();
        Task receipts = _sendsReceipts ? SendReceiptsAsync(ending.Token) : Task.CompletedTask;
        try
        {
            return await ReceiveAsync(received).ConfigureAwait(false);
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await receipts.ConfigureAwait(false);
        }
    }

    private async Task<string?> ReceiveAsync(ReadOnlyMemory<byte> received)
    {
        // A node that is no member may be one of a flood, and gets its buffer only when it has something to say.
        if (received.IsEmpty && await FirstBytes.ReceiveAsync(socket, new byte[1], SocketFlags.Peek, default).ConfigureAwait(false) == 0) return null;
        using var reader = new FrameReader(socket, options.PeerFrameBytesMax, received.Span);
        do
        {
            Volatile.Write(ref _receivedBytes, reader.ReceivedBytes);
            FrameError error = reader.Scan(out int verified);
            if (!_sendsReceipts) ReportKinds(reader.Buffer, verified);
            if (verified > 0 && !await DeliverAsync(reader.Detach(verified), verified).ConfigureAwait(false)) return null;
            if (error != FrameError.None) return $"a frame of peer {hello.Sender} is damaged ({error})";
        }
        while (await reader.ReceiveAsync().ConfigureAwait(false));
        return null;
    }

    /// <summary>A peer that takes no receipts gives none either: only its answers show that this node's own connection to it works.</summary>
    private void ReportKinds(byte[] frames, int length)
    {
        for (int at = 0; at < length; at += FrameWalk.LengthAt(frames, at)) onHeard?.Invoke(hello.Sender, SilenceWatch.KindOf(frames.AsSpan(at)));
    }

    private async Task SendReceiptsAsync(CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[Receipt.Bytes];
        using var timer = new PeriodicTimer(options.ReceiptInterval);
        try
        {
            while (await timer.WaitForNextTickAsync(cancellationToken).ConfigureAwait(false))
            {
                new Receipt(Volatile.Read(ref _receivedBytes), _isHeldUp).Write(bytes);
                await TcpSockets.SendAllAsync(socket, bytes, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The receiving side sees the end too.
        }
    }

    /// <summary>False when the loop has ended. A full inbox slows the peer down rather than drop what it sends.</summary>
    private async ValueTask<bool> DeliverAsync(byte[] frames, int length)
    {
        while (true)
        {
            switch (loop.TryPostFrames(hello.Sender, hello.Directory, frames, length))
            {
                case PostResult.Accepted:
                    return true;
                case PostResult.Closed:
                    return false;
                case PostResult.Full:
                    _isHeldUp = true;
                    await loop.WaitForRoomAsync().ConfigureAwait(false);
                    _isHeldUp = false;
                    break;
                default:
                    Invariant.Broken("a post has one of three results");
                    return false;
            }
        }
    }
}
