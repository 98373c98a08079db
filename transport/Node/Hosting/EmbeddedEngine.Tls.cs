using DEngine.Connection;
using DEngine.Engine;
using DEngine.Protocol.Primitives;

namespace DEngine;

/// <content>TLS, if it is on.</content>
public sealed partial class EmbeddedEngine
{
    private readonly NodeTls? _tls;

    /// <summary>How this node dials another one.</summary>
    internal ConnectionOptions Dialing { get; }

    /// <summary>Every host at which this node would look for a node, so that one certificate serves for dialling and for being dialled.</summary>
    private string[] HostsOf(NodeId id)
    {
        string?[] addresses =
            [AddressOf(id), _loop.Counters.Members.Find(id)?.Address, _options.Cluster.InitialCluster.FirstOrDefault(member => member.Id == id.Value)?.Address];
        return NodeCertificateFaults.HostsIn(addresses);
    }
}
