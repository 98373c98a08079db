using DEngine.Network.Peers;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;

namespace DEngine.Engine;

/// <summary>Where this node looks for the other nodes, and where they find it. Any thread.</summary>
internal sealed class MemberAddresses(NodeContext context, Late<PeerNetwork> network, Late<NodeLoop> loop)
{
    public string AddressOf(NodeId id)
    {
        if (id.Value == context.NodeId && context.Options.Cluster.AdvertiseAddress is { } advertised) return advertised;
        return network.Value.AddressOf(id) ?? context.Options.Cluster.InitialCluster.FirstOrDefault(member => member.Id == id.Value)?.Address ?? "";
    }

    /// <summary>Every host at which this node would look for a node, so that one certificate serves for dialling and for being dialled.</summary>
    public string[] HostsOf(NodeId id)
    {
        string?[] addresses =
            [AddressOf(id), loop.Value.Counters.Members.Find(id)?.Address, context.Options.Cluster.InitialCluster.FirstOrDefault(member => member.Id == id.Value)?.Address];
        return NodeCertificateFaults.HostsIn(addresses);
    }
}
