using System.Net;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Connection;
using DEngine.Network;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>
/// Reports where a node really listens. Debian and Ubuntu map a machine's own host name to 127.0.1.1, so a listen address that looks reachable may not be.
/// </summary>
internal sealed partial class ListenReport(ClusterOptions cluster, NameResolver names)
{
    /// <summary>A DNS server that is down must not hold up startup for longer than this.</summary>
    private static readonly TimeSpan LookupTimeMax = TimeSpan.FromSeconds(2);

    /// <summary>Logs the addresses that a host name was bound to, and warns if the node's peers cannot reach them.</summary>
    public async Task LogAsync(Listeners listeners, ILogger log)
    {
        if (!NodeAddress.TryParse(cluster.ListenAddress, out NodeAddress listening)) return;
        IPAddress[] bound = [.. listeners.Sockets.Select(static socket => ((IPEndPoint)socket.LocalEndPoint!).Address)];
        if (!IPAddress.TryParse(listening.Host, out _))
        {
            string addresses = Show(bound) + (bound.All(IPAddress.IsLoopback) ? " (loopback only, so other machines cannot connect)" : "");
            LogBound(log, cluster.NodeId, cluster.ListenAddress, addresses);
        }

        if (await WarningForAsync(listening, bound).ConfigureAwait(false) is { } warning) LogLoopbackOnly(log, cluster.NodeId, warning);
    }

    /// <summary>Returns the warning that the node would log if it started on this machine, or null. It opens no port.</summary>
    public async Task<string?> PredictWarningAsync() => NodeAddress.TryParse(cluster.ListenAddress, out NodeAddress listening)
        ? await WarningForAsync(listening, await ResolveAsync(listening.Host).ConfigureAwait(false)).ConfigureAwait(false)
        : null;

    /// <summary>
    /// Returns the error with which the policy would stop a node on this machine, or null. A name that cannot be resolved counts as a network address.
    /// </summary>
    public async Task<ConfigurationMistake?> PredictErrorAsync(ListenPolicy policy) =>
        policy.AllowsNetwork || policy.Restrict(await ResolveAsync(AddressType.HostOf(cluster.ListenAddress)!).ConfigureAwait(false)) is [_, ..]
            ? null
            : policy.Error;

    private static string Show(IEnumerable<IPAddress> addresses) => string.Join(", ", addresses.Distinct());

    private async Task<string?> WarningForAsync(NodeAddress listening, IPAddress[] addresses)
    {
        if (addresses.Length == 0 || !addresses.All(IPAddress.IsLoopback)) return null;
        ClusterMember[] peers = [.. cluster.InitialCluster.Where(member => member.Id != cluster.NodeId)];
        int remote = Array.IndexOf(await Task.WhenAll(peers.Select(IsRemoteAsync)).ConfigureAwait(false), true);
        if (remote < 0) return null;
        return $"{FieldPaths.ListenAddress}: {listening} binds only to loopback ({Show(addresses)}), so peers on other machines, such as node "
            + $"{peers[remote].Id} at {peers[remote].Address}, cannot connect to this node. Listen on this machine's network address, or on "
            + $"0.0.0.0:{listening.Port}" + (listening.IsLoopback ? "" : $", or correct the entry for {listening.Host} in /etc/hosts");
    }

    /// <summary>A name that cannot be resolved counts as remote, because this machine's own names need no DNS server.</summary>
    private async Task<bool> IsRemoteAsync(ClusterMember peer) => NodeAddress.TryParse(peer.Address, out NodeAddress address) && !address.IsLoopback
        && !(await ResolveAsync(address.Host).ConfigureAwait(false)).Any(
            static resolved => IPAddress.IsLoopback(resolved) || ListenPolicy.IsWildcard(resolved));

    /// <returns>The addresses, or an empty array if the lookup fails or takes too long.</returns>
    private async Task<IPAddress[]> ResolveAsync(string host)
    {
        Task<IPAddress[]> lookup = names.ResolveAsync(host);
        await ((Task)lookup.WaitAsync(LookupTimeMax)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return lookup.IsCompletedSuccessfully ? await lookup.ConfigureAwait(false) : [];
    }

    [LoggerMessage(940, LogLevel.Information, "[Node {Node}] {Address} is bound to {Bound}")]
    private static partial void LogBound(ILogger logger, uint node, string address, string bound);

    [LoggerMessage(941, LogLevel.Warning, "[Node {Node}] {Warning}")]
    private static partial void LogLoopbackOnly(ILogger logger, uint node, string warning);
}
