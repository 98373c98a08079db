using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>A leader has dropped the state that a peer was receiving, or the entries behind it. The peer gets a newer state, from its first byte.</summary>
/// <param name="Peer">The peer.</param>
/// <param name="IsDiskShort">The leader has dropped them for its own disk. Otherwise the writes during the transfer were more than it may keep.</param>
internal sealed record TransferRestarted(NodeId Peer, bool IsDiskShort) : NodeEvent;
