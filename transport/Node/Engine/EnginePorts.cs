using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Connection;
using DEngine.Network;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>Opens the node's ports.</summary>
internal static class EnginePorts
{
    /// <summary>Listens on every address of this machine that <c>listen_address</c> names, as far as the <see cref="ListenPolicy"/> allows.</summary>
    /// <param name="options">The validated options.</param>
    /// <param name="monitoringPort">The monitoring port to listen on, or null for the node's own port.</param>
    /// <param name="cancellationToken">Cancels the wait for the DNS lookup.</param>
    /// <exception cref="ConfigurationException">The name cannot be resolved, or the port cannot be opened. See also <see cref="IsAddressMissing"/>.</exception>
    public static async Task<Listeners> ListenAsync(DEngineOptions options, int? monitoringPort, CancellationToken cancellationToken)
    {
        string text = options.Cluster.ListenAddress;
        bool isAddress = NodeAddress.TryParse(text, out NodeAddress address);
        Invariant.Holds(isAddress, "the listen address has been validated");
        try
        {
            IPAddress[] addresses = await NameResolver.Default.ResolveAsync(address.Host).WaitAsync(cancellationToken).ConfigureAwait(false);
            ListenPolicy policy = new(options);
            return Listeners.Open(policy.Restrict(addresses) ?? throw new ConfigurationException([policy.Error]), monitoringPort ?? address.Port);
        }
        catch (SocketException error)
        {
            string found = error.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => "a port that is already in use by another process (is this node already running?)",
                SocketError.AddressNotAvailable => "an address that does not belong to this machine (if its network was not up yet, restart the node)",
                SocketError.AccessDenied => "a port that this process has no permission to use",
                _ when TcpSockets.IsUnresolved(error) => "a name that cannot be resolved (if the DNS server was not up yet, restart the node)",
                _ => error.Message,
            };
            ConfigurationMistake configurationError = monitoringPort is { } port && !IsMissing(error)
                ? new("start", null, "monitoring.prometheus_port", $"{port}, {found}", "a port that this process can listen on")
                : new("start", null, "cluster.listen_address", $"\"{text}\", {found}", "an address and port that this process can listen on");
            throw new ConfigurationException([configurationError], error);
        }
    }

    /// <summary>
    /// Returns whether startup failed because of an address or a name that may become available later, as a VPN's does during boot. If so, a later startup may
    /// succeed.
    /// </summary>
    public static bool IsAddressMissing(ConfigurationException error) => error.InnerException is SocketException cause && IsMissing(cause);

    private static bool IsMissing(SocketException error) => error.SocketErrorCode == SocketError.AddressNotAvailable || TcpSockets.IsUnresolved(error);
}
