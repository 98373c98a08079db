using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// Reports that a node with an empty data directory will not form a cluster, and is waiting for the members of an existing one (Z6). It is reported once.
/// </summary>
/// <param name="Member">A node whose handshake showed that it is a member of a cluster, or none if this node's options forbid it to form a cluster.</param>
internal sealed record WaitingForMembers(NodeId Member) : NodeEvent;
