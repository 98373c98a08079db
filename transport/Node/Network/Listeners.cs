using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace DEngine.Network;

/// <summary>The listening sockets of one port: one for each address of its host.</summary>
internal sealed class Listeners(IReadOnlyList<Socket> sockets) : IDisposable
{
    private readonly ConcurrentQueue<Socket> _waiting = new();

    public IReadOnlyList<Socket> Sockets => sockets;

    /// <summary>The system's choice where port 0 was asked for.</summary>
    public int Port => ((IPEndPoint)sockets[0].LocalEndPoint!).Port;

    /// <summary>Listens on each address that this machine has; a name may also have addresses of other machines, or of a family that is switched off.</summary>
    /// <exception cref="SocketException">The port is taken or forbidden at one of them, or none is this machine's.</exception>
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
                // The other addresses may do.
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
    /// <param name="accept">Runs the <see cref="AcceptLoop"/> of one.</param>
    public Task AcceptAsync(Func<Socket, Task> accept) => Task.WhenAll(sockets.Select(accept));

    /// <summary>Keeps a connection that was accepted before the port serves, with nothing read of it.</summary>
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
