using System.Net;
using System.Net.Sockets;

namespace DEngine.S3;

/// <summary>
/// A TCP connection that closes itself when a read or a write is pending and no data moves in either direction. It sits below TLS and HTTP, so the timeout
/// applies to every step of a call: the handshake, the request, the wait for the response, and the response body.
/// </summary>
internal sealed class WatchedConnection : NetworkStream
{
    /// <summary>Linux's TCP_NOTSENT_LOWAT.</summary>
    private const int UnsentLimitOption = 25;

    private const int UnsentBytesMax = 64 << 10;

    private readonly TimeSpan _silence;
    private readonly Timer _timer;
    private readonly Lock _gate = new();
    private int _waiting;
    private volatile bool _isSilent;

    private WatchedConnection(Socket socket, TimeSpan silence)
        : base(socket, ownsSocket: true)
    {
        _silence = silence;
        _timer = new Timer(_ =>
        {
            _isSilent = true;
            socket.Dispose();
        });
    }

    public static async ValueTask<Stream> ConnectAsync(DnsEndPoint server, TimeSpan silence, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(server, cancellationToken).ConfigureAwait(false);
            LimitUnsentBytes(socket);
            return new WatchedConnection(socket, silence);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        CountWaiting(+1);
        try
        {
            int count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            return _isSilent ? throw Silent() : count;
        }
        catch (Exception) when (_isSilent)
        {
            throw Silent();
        }
        finally
        {
            CountWaiting(-1);
        }
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        CountWaiting(+1);
        try
        {
            await base.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception) when (_isSilent)
        {
            throw Silent();
        }
        finally
        {
            CountWaiting(-1);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _timer.Dispose();
        base.Dispose(disposing);
    }

    /// <summary>
    /// Limits the unsent bytes in the socket. Otherwise the system would buffer megabytes immediately, and the time that a slow link takes to send them would
    /// look like inactivity.
    /// </summary>
    private static void LimitUnsentBytes(Socket socket)
    {
        try
        {
            if (OperatingSystem.IsLinux()) socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, UnsentLimitOption, BitConverter.GetBytes(UnsentBytesMax));
        }
        catch (SocketException)
        {
            // A sandbox may lack the option.
        }
    }

    private static IOException Silent() => new("The connection timed out because no data was transferred.", new TimeoutException());

    /// <summary>Updates the number of pending operations. The timeout restarts whenever a read or a write begins or ends.</summary>
    private void CountWaiting(int change)
    {
        lock (_gate) _ = _timer.Change((_waiting += change) > 0 ? _silence : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
