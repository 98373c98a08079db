using System.Net;
using System.Net.Sockets;

namespace DEngine.Server.Tests.S3;

/// <summary>A TCP proxy on loopback that is slow, or whose connections break or fall silent.</summary>
internal sealed class BadLink : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private int _connections;

    public BadLink(int serverPort)
    {
        // Otherwise the link would buffer megabytes immediately, which no slow link does.
        _listener.Server.ReceiveBufferSize = 32 << 10;
        _listener.Start();
        _ = Task.Run(() => AcceptAsync(serverPort));
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The pause after each 16 KiB.</summary>
    public TimeSpan Pause { get; set; }

    /// <summary>A connection ends when it has carried this many bytes in one direction. A change also applies to open connections.</summary>
    public long BytesPerConnection { get; set; } = long.MaxValue;

    /// <summary>Whether a connection that reaches its limit stays open and stops forwarding, instead of being closed.</summary>
    public bool FallsSilent { get; set; }

    public void Dispose()
    {
        _end.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync(int serverPort)
    {
        while (true)
        {
            Socket near = await _listener.AcceptSocketAsync(_end.Token);
            _ = Interlocked.Increment(ref _connections);
            _ = ServeAsync(near, serverPort);
        }
    }

    private async Task ServeAsync(Socket near, int serverPort)
    {
        using (near)
        using (var far = new Socket(SocketType.Stream, ProtocolType.Tcp))
        {
            await far.ConnectAsync(IPAddress.Loopback, serverPort, _end.Token);
            _ = await Task.WhenAny(CarryAsync(near, far), CarryAsync(far, near));
        }
    }

    private async Task CarryAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[16 << 10];
        for (long carried = 0; await from.ReceiveAsync(buffer, _end.Token) is > 0 and int count;)
        {
            if ((carried += count) > BytesPerConnection)
            {
                if (FallsSilent) await Task.Delay(Timeout.Infinite, _end.Token);
                return;
            }

            _ = await to.SendAsync(buffer.AsMemory(0, count), _end.Token);
            await Task.Delay(Pause, _end.Token);
        }
    }
}
