using System.Net;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;

namespace DEngine.Engine;

/// <summary>
/// Decides where a node may listen. Without TLS, anyone who reaches its port can join the cluster, even if authentication is enabled. A node therefore listens
/// beyond loopback only if it requires TLS, or is explicitly insecure.
/// </summary>
internal sealed class ListenPolicy(DEngineOptions options)
{
    public bool AllowsNetwork => options.RequiresTls || options.Cluster.Insecure;

    /// <summary>The hosts that the configuration gives for this node.</summary>
    public string[] OwnHosts => HostsIn(
        [Cluster.ListenAddress, Cluster.AdvertiseAddress, .. Cluster.InitialCluster.Where(m => m.Id == Cluster.NodeId).Select(m => m.Address)]);

    /// <summary>The error for a listen address that <see cref="Restrict"/> does not allow.</summary>
    public ConfigurationMistake Error => new("start", null, FieldPaths.ListenAddress,
        $"\"{Cluster.ListenAddress}\", which other machines may reach, "
            + (options.UsesTls ? $"and {FieldPaths.AllowClearText} lets anyone read and write all data" : "so that anyone could read and write all data"),
        options.UsesTls
            ? $"a loopback address, or {FieldPaths.Insecure} = true for as long as the cluster is migrating (docs/operating/security.md)"
            : $"a loopback address, or one of these settings: {FieldPaths.Secret}, with the same value on all nodes (`dengine secret` or "
                + $"`openssl rand -hex 32` generates one); {FieldPaths.EnableTls} with certificates; or {FieldPaths.Insecure} = true. "
                + "To migrate a running cluster, see docs/operating/security.md");

    private ClusterOptions Cluster => options.Cluster;

    /// <summary>Whether no address in the configuration refers to another machine, or is meant for one.</summary>
    private bool IsOnOneMachine => HostsIn([Cluster.AdvertiseAddress, .. Cluster.InitialCluster.Select(m => m.Address)])
        .All(static host => host == "localhost" || (IPAddress.TryParse(host, out IPAddress? ip) && (IPAddress.IsLoopback(ip) || IsWildcard(ip))));

    public static bool IsWildcard(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <summary>
    /// Returns the addresses to listen on, or null if the node must not start. A cluster on one machine needs no network, so a wildcard means loopback there.
    /// </summary>
    /// <param name="resolved">The addresses to which the listen address resolves.</param>
    public IPAddress[]? Restrict(IPAddress[] resolved)
    {
        if (AllowsNetwork || resolved.All(IPAddress.IsLoopback)) return resolved;
        if (resolved is not [var only] || !IsWildcard(only) || !IsOnOneMachine) return null;
        IPAddress[] loopback = only.Equals(IPAddress.Any) ? [IPAddress.Loopback] : [IPAddress.Loopback, IPAddress.IPv6Loopback];

        // The node's own address may be another loopback address, such as 127.0.0.2.
        return [.. loopback.Union(OwnHosts.Where(static host => IPAddress.IsValid(host)).Select(IPAddress.Parse).Where(IPAddress.IsLoopback))];
    }

    private static string[] HostsIn(string?[] addresses) => [.. addresses.Select(AddressType.HostOf).OfType<string>().Distinct()];
}
