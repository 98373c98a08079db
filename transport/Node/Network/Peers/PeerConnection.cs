using System.Diagnostics;
using DEngine.Connection;
using DEngine.Core.EventLoop;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Polling;

namespace DEngine.Network.Peers;

/// <summary>
/// An accepted connection from a peer. Verified frames are passed to the event loop, in batches of as many as have arrived. This node sends only
/// receipts on the connection, which periodically tell the peer how many bytes have been received.
/// </summary>
internal sealed class PeerConnection(Stream stream, ClientHello hello, NodeLoop loop, TransportOptions options)
{
    private readonly byte[] _receipt = new byte[Receipt.Bytes];
    private long _receivedBytes;
    private long _receiptAt = Stopwatch.GetTimestamp();
    private int _isSendingReceipt;
    private volatile bool _isHeldUp;

    /// <summary>
    /// Serves the connection until the peer closes it, or sends something that is not a valid frame. In the latter case, the result describes the problem.
    /// Otherwise it is null.
    /// </summary>
    public async Task<string?> RunAsync(ReadOnlyMemory<byte> received)
    {
        // Both the thread pool and the event loop send receipts, because either may be blocked while the connection is healthy.
        using var timer = new Timer(_ => SendReceiptIfDue(), null, options.ReceiptInterval, options.ReceiptInterval);
        if (PolledStream.Under(stream) is { } polled) polled.Poller.AddTicks(polled, SendReceiptIfDue);
        try
        {
            return await ReceiveAsync(received).ConfigureAwait(false);
        }
        finally
        {
            // What follows may run application code, so leave the event loop.
            if (Poller.IsOnLoop) await Task.Yield();
        }
    }

    private async Task<string?> ReceiveAsync(ReadOnlyMemory<byte> received)
    {
        // A non-member may be part of a flood, so the buffer is allocated only once the peer has sent something.
        if (received.IsEmpty)
        {
            byte[] first = new byte[1];
            if (await stream.ReadAsync(first).ConfigureAwait(false) == 0) return null;
            received = first;
        }

        using var reader = new FrameReader(stream, options.PeerFrameBytesMax, received.Span);
        do
        {
            Volatile.Write(ref _receivedBytes, reader.ReceivedBytes);
            FrameError error = reader.Scan(out int verified);
            if (verified > 0 && !await DeliverAsync(reader.Detach(verified), verified).ConfigureAwait(false)) return null;
            if (error != FrameError.None) return $"a frame from peer {hello.Sender} is corrupted ({error})";
        }
        while (await reader.ReceiveAsync().ConfigureAwait(false));
        return null;
    }

    /// <summary>Sends a receipt if it is time for one, and none is being sent. Thread-safe.</summary>
    private void SendReceiptIfDue()
    {
        if (Stopwatch.GetElapsedTime(Volatile.Read(ref _receiptAt)) < options.ReceiptInterval * 0.9 || Interlocked.Exchange(ref _isSendingReceipt, 1) != 0)
            return;
        Volatile.Write(ref _receiptAt, Stopwatch.GetTimestamp());
        _ = SendReceiptAsync();
    }

    private async Task SendReceiptAsync()
    {
        try
        {
            bool isHeldUp = _isHeldUp || PolledStream.Under(stream)?.Poller.TimeSinceLastPoll > options.ReceiptInterval;
            new Receipt(Volatile.Read(ref _receivedBytes), isHeldUp).Write(_receipt);
            await stream.WriteAsync(_receipt).ConfigureAwait(false);
            Volatile.Write(ref _isSendingReceipt, 0);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The receiving code notices the closed connection too.
        }
    }

    /// <summary>
    /// Passes frames to the event loop. Returns false if the loop has stopped. A full inbox slows the peer down instead of dropping its frames.
    /// </summary>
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
                    await loop.WaitForCapacityAsync().ConfigureAwait(false);
                    _isHeldUp = false;
                    break;
                default:
                    Invariant.Broken("posting to the loop has one of three results");
                    return false;
            }
        }
    }
}
