using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Distance;

/// <summary>
/// Forwards connections to an endpoint, and delays every byte by half a round trip. It uses its own threads, so the load in this process adds no delay. It
/// accepts whatever is sent, so it hides TCP's own windows and losses. The flow-control windows of the protocols above TCP still have their effect.
/// </summary>
internal sealed class DelayingRelay : IDisposable
{
    private const int PieceBytes = 64 << 10;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly IPEndPoint _target;
    private readonly TimeSpan _delay;

    public DelayingRelay(string target, TimeSpan roundTrip)
    {
        (_target, _delay) = (IPEndPoint.Parse(target), roundTrip / 2);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Endpoint = $"{_listener.LocalEndPoint}";
        Run(Accept);
    }

    public string Endpoint { get; }

    /// <summary>Stops listening. An open connection ends when one of its sides closes it.</summary>
    public void Dispose() => _listener.Dispose();

    private static void Run(Action work, params Socket[] closedAtEnd) => new Thread(() =>
    {
        try
        {
            work();
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // One side has closed the connection.
        }
        finally
        {
            foreach (Socket socket in closedAtEnd) socket.Dispose();
        }
    })
    { IsBackground = true }.Start();

    private void Accept()
    {
        while (true)
        {
            Socket caller = _listener.Accept(), callee = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                caller.NoDelay = callee.NoDelay = true;
                callee.Connect(_target);
                Forward(caller, callee);
                Forward(callee, caller);
            }
            catch (SocketException)
            {
                // The node is not listening yet. Its peer will retry.
                caller.Dispose();
                callee.Dispose();
            }
        }
    }

    private void Forward(Socket from, Socket to)
    {
        BlockingCollection<(long ArrivedAt, byte[] Bytes)> underWay = [];
        Run(Receive);
        Run(Send, from, to);

        void Receive()
        {
            try
            {
                byte[] buffer = new byte[PieceBytes];
                while (from.Receive(buffer) is > 0 and int length) underWay.Add((Stopwatch.GetTimestamp(), buffer[..length]));
            }
            finally
            {
                underWay.CompleteAdding();
            }
        }

        void Send()
        {
            foreach ((long arrivedAt, byte[] bytes) in underWay.GetConsumingEnumerable())
            {
                Linux.Sleep(_delay - Stopwatch.GetElapsedTime(arrivedAt));
                to.Send(bytes);
            }
        }
    }
}
