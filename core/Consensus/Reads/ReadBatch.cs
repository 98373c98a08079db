using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>Reads that share a confirmation: this node's own (<paramref name="Tokens"/>), or those of a follower that asked.</summary>
/// <param name="Tokens">Null: they are a follower's.</param>
/// <param name="Peer">The follower that asked; for this node's own reads, the leader that was asked.</param>
/// <param name="RemoteId">The follower's number for them.</param>
internal readonly record struct ReadBatch(List<ulong>? Tokens, NodeId Peer, ulong RemoteId);
