using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Network.Tests;

/// <summary>A TCP proxy, like a sidecar or a tunnel. It can stop forwarding on a connection and keep it open.</summary>
internal sealed class LoopbackProxy : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ConcurrentQueue<Pipe> _pipes = new();

    public LoopbackProxy(int targetPort, int ownPort = 0)
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, ownPort));
        _listener.Listen();
        Address = $"{_listener.LocalEndPoint}";
        _ = AcceptAsync(targetPort);
    }

    public string Address { get; }

    /// <summary>All connections so far, the oldest first.</summary>
    public IReadOnlyList<Pipe> Pipes => [.. _pipes];

    public void Dispose()
    {
        _listener.Dispose();
        foreach (Pipe pipe in _pipes) pipe.Dispose();
    }

    private async Task AcceptAsync(int targetPort)
    {
        try
        {
            while (true)
            {
                var pipe = new Pipe(await _listener.AcceptAsync());
                _pipes.Enqueue(pipe);
                _ = pipe.RunAsync(targetPort);
            }
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // Disposed of.
        }
    }

    internal sealed class Pipe(Socket near) : IDisposable
    {
        private readonly Socket _far = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        private volatile bool _dropsRequests;
        private volatile bool _dropsResponses;

        /// <summary>Starts to discard what the dialing side sends and, with <paramref name="bothWays"/>, what comes back as well.</summary>
        public void Stall(bool bothWays = true) => (_dropsRequests, _dropsResponses) = (true, bothWays);

        public void Dispose()
        {
            near.Dispose();
            _far.Dispose();
        }

        public async Task RunAsync(int targetPort)
        {
            Task connecting = _far.ConnectAsync(IPAddress.Loopback, targetPort);
            await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (connecting.IsCompletedSuccessfully)
                await Task.WhenAny(PumpAsync(near, _far, () => _dropsRequests), PumpAsync(_far, near, () => _dropsResponses));
            if (!_dropsRequests) Dispose();
        }

        private static async Task PumpAsync(Socket from, Socket to, Func<bool> drops)
        {
            byte[] buffer = new byte[64 << 10];
            try
            {
                while (await from.ReceiveAsync(buffer) is > 0 and var count)
                {
                    if (!drops()) await to.SendAsync(buffer.AsMemory(0, count));
                }
            }
            catch (Exception error) when (error is SocketException or ObjectDisposedException)
            {
                // One side has gone.
            }
        }
    }
}
