using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Network;

/// <summary>The listening sockets of one port: one for each address of its host.</summary>
internal sealed class Listeners(IReadOnlyList<Socket> sockets) : IDisposable
{
    private readonly ConcurrentQueue<Socket> _waiting = new();

    public IReadOnlyList<Socket> Sockets => sockets;

    /// <summary>The port number. If port 0 was requested, this is the port that the operating system chose.</summary>
    public int Port => ((IPEndPoint)sockets[0].LocalEndPoint!).Port;

    /// <summary>
    /// Listens on each of the addresses that belongs to this machine. A name may also resolve to addresses of other machines, or of a disabled address family.
    /// </summary>
    /// <exception cref="SocketException">The port is in use or not permitted on one of the addresses, or none of them belongs to this machine.</exception>
    public static Listeners Open(IReadOnlyList<IPAddress> addresses, int port)
    {
        List<Socket> bound = [];
        var listeners = new Listeners(bound);
        foreach (IPAddress address in addresses.Distinct())
        {
            try
            {
                bound.Add(TcpPort.Listen(new IPEndPoint(address, bound.Count == 0 ? port : listeners.Port)));
            }
            catch (SocketException error) when (error.SocketErrorCode is SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported)
            {
                // One of the other addresses may work.
            }
            catch
            {
                listeners.Dispose();
                throw;
            }
        }

        return bound.Count > 0 ? listeners : throw new SocketException((int)SocketError.AddressNotAvailable);
    }

    /// <summary>Accepts on all sockets until they are closed.</summary>
    /// <param name="accept">Runs the <see cref="AcceptLoop"/> for one socket.</param>
    public Task AcceptAsync(Func<Socket, Task> accept) => Task.WhenAll(sockets.Select(accept));

    /// <summary>Keeps a connection that was accepted before the port started serving. Nothing must have been read from it.</summary>
    public void Keep(Socket connection) => _waiting.Enqueue(connection);

    public IEnumerable<Socket> TakeWaiting()
    {
        while (_waiting.TryDequeue(out Socket? connection)) yield return connection;
    }

    public void Dispose()
    {
        foreach (Socket socket in sockets.Concat(TakeWaiting())) socket.Dispose();
    }
}
