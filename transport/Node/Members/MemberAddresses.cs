using DEngine.Network.Peers;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine;

/// <summary>Provides the addresses at which this node reaches the other nodes, and at which they reach it. Thread-safe.</summary>
internal sealed class MemberAddresses(NodeContext context, LateBound<PeerNetwork> network, LateBound<NodeLoop> loop)
{
    public string AddressOf(NodeId id)
    {
        if (id.Value == context.NodeId && context.Options.Cluster.AdvertiseAddress is { } advertised) return advertised;
        return network.Value.AddressOf(id) ?? context.Options.Cluster.InitialCluster.FirstOrDefault(member => member.Id == id.Value)?.Address ?? "";
    }

    /// <summary>
    /// Returns every host at which this node might look for the given node, so that one certificate works for both outgoing and incoming connections.
    /// </summary>
    public string[] HostsOf(NodeId id)
    {
        string?[] addresses =
        [
            AddressOf(id), loop.Value.Counters.Members.Find(id)?.Address,
            context.Options.Cluster.InitialCluster.FirstOrDefault(member => member.Id == id.Value)?.Address,
        ];
        return NodeCertificateFaults.HostsIn(addresses);
    }
}
