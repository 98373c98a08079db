using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Network;
using DEngine.Protocol.Primitives;

namespace DEngine;

/// <content>Superseded by OpenPortAsync; deleted with its last caller.</content>
public sealed partial class EmbeddedEngine
{
    internal static async Task<Socket> ListenAsync(DEngineOptions options, int? monitoringPort, CancellationToken cancellationToken)
    {
        string text = options.Cluster.ListenAddress;
        bool isAddress = NodeAddress.TryParse(text, out NodeAddress address);
        Invariant.Holds(isAddress, "the configuration was checked");
        try
        {
            if (!IPAddress.TryParse(address.Host, out IPAddress? ip))
                ip = (await Dns.GetHostAddressesAsync(address.Host, cancellationToken).ConfigureAwait(false))[0];
            return TcpPort.Listen(new IPEndPoint(ip, monitoringPort ?? address.Port));
        }
        catch (SocketException error)
        {
            string found = error.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => "a port that another process listens on (does this node run already?)",
                SocketError.AddressNotAvailable => "an address that is not this machine's",
                SocketError.AccessDenied => "a port that this process may not use",
                _ => error.Message,
            };
            ConfigurationMistake mistake = monitoringPort is { } port
                ? new("start", null, "monitoring.prometheus_port", $"{port}, {found}", "a port that this process can listen on")
                : new("start", null, "cluster.listen_address", $"\"{text}\", {found}", "an address and port that this process can listen on");
            throw new ConfigurationException([mistake], error);
        }
    }
}
