using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Configuration.Schema;

namespace DEngine.Engine;

/// <summary>
/// Reserves a free port that the operating system has chosen. On Linux, the socket stays bound without listening, so a node can listen on the port, but the
/// system assigns it to no other socket. Other systems allow no second socket on a bound port, so there the port is released immediately.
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

    /// <summary>Replaces port 0 in the listen address with a free port.</summary>
    /// <returns>The reservation, to be disposed of once the node is listening, or null if the port is not 0.</returns>
    public static PortReservation? ResolveListenAddress(ClusterOptions cluster)
    {
        if (!AddressType.HasPortZero(cluster.ListenAddress)) return null;

        // Any other host may be a name, or may not belong to this machine. The code that listens reports such errors.
        string host = HostOf(cluster.ListenAddress);
        var reserved = new PortReservation(host == "127.0.0.1" ? IPAddress.Loopback : IPAddress.Any);
        cluster.ListenAddress = $"{host}:{reserved.Port}";
        return reserved;
    }

    /// <summary>
    /// Replaces port 0 in the member's own address with the port of the listen address. Call it only after the node has read its initial members.
    /// The log then stores no address for this node, so the next startup may use another port.
    /// </summary>
    public static void ResolveMemberAddress(ClusterOptions cluster)
    {
        if (cluster.InitialCluster is [var own] && AddressType.HasPortZero(own.Address))
            own.Address = HostOf(own.Address) + cluster.ListenAddress[HostOf(cluster.ListenAddress).Length..];
    }

    public void Dispose() => _socket.Dispose();

    private static string HostOf(string address) => address[..address.LastIndexOf(':')];
}
