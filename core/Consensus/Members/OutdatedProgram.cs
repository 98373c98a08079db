using System.ComponentModel;
using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>A node's program is too old for the cluster: the node takes no entries and does not count. Reported for each message that is refused.</summary>
/// <param name="Node">This node or a peer.</param>
/// <param name="Known">The newest feature level that its program knows.</param>
/// <param name="Needed">The cluster's feature level.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OutdatedProgram(NodeId Node, FeatureLevel Known, FeatureLevel Needed) : NodeEvent;
