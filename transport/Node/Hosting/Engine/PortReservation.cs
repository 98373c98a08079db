using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Configuration.Schema;

namespace DEngine.Engine;

/// <summary>
/// A free port that the system has chosen. On Linux the socket stays bound without listening: a node can listen on the port, and the system gives it to no
/// other socket. Other systems allow no second socket on a bound port, so there it is released at once.
/// </summary>
internal sealed class PortReservation : IDisposable
{
    private readonly Socket _socket;

    public PortReservation(IPAddress address)
    {
        _socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        _socket.Bind(new IPEndPoint(address, 0));
        Port = ((IPEndPoint)_socket.LocalEndPoint!).Port;
        if (!OperatingSystem.IsLinux()) _socket.Dispose();
    }

    public int Port { get; }

    /// <summary>Puts a free port in the place of port 0 in the listen address.</summary>
    /// <returns>To be disposed of when the node listens; null: the port is not 0.</returns>
    public static PortReservation? ResolveListenAddress(ClusterOptions cluster)
    {
        if (!AddressType.HasPortZero(cluster.ListenAddress)) return null;

        // Any other host may be a name, or not this machine's: the code that listens reports that.
        string host = HostOf(cluster.ListenAddress);
        var reserved = new PortReservation(host == "127.0.0.1" ? IPAddress.Loopback : IPAddress.Any);
        cluster.ListenAddress = $"{host}:{reserved.Port}";
        return reserved;
    }

    /// <summary>
    /// The same for the member's own address, after the node has read its members. Port 0 thus leaves no address in the log, and the next start may get another
    /// port.
    /// </summary>
    public static void ResolveMemberAddress(ClusterOptions cluster)
    {
        if (cluster.InitialCluster is [var own] && AddressType.HasPortZero(own.Address))
            own.Address = HostOf(own.Address) + cluster.ListenAddress[HostOf(cluster.ListenAddress).Length..];
    }

    public void Dispose() => _socket.Dispose();

    private static string HostOf(string address) => address[..address.LastIndexOf(':')];
}
