using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Reports that a leader has dropped the snapshot that a peer was receiving, or the entries after it. The peer gets a newer snapshot, from its first byte.
/// </summary>
/// <param name="Peer">The peer whose transfer restarts.</param>
/// <param name="IsDiskShort">
/// Whether the leader has dropped them because its own disk is low on space. Otherwise the writes during the transfer exceeded what it may keep.
/// </param>
internal sealed record TransferRestarted(NodeId Peer, bool IsDiskShort) : NodeEvent;
