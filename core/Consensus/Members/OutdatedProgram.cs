using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>
/// Reports that a node's release is too old for the cluster, so the node accepts no entries and does not count toward a quorum. It is reported for each
/// rejected message.
/// </summary>
/// <param name="Node">This node or a peer.</param>
/// <param name="Known">The newest feature level that the node's release supports.</param>
/// <param name="Needed">The cluster's feature level.</param>
internal sealed record OutdatedProgram(NodeId Node, FeatureLevel Known, FeatureLevel Needed) : NodeEvent;
