using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>What a leader knows of the recovery of a peer.</summary>
/// <param name="Id">The id that distinguishes this recovery from the peer's other recoveries.</param>
/// <param name="Target">The end of the leader's log when it first heard of the recovery. The peer must catch up to this position.</param>
/// <param name="Reason">Why the peer is recovering.</param>
internal readonly record struct PeerRecovery(ulong Id, LogPosition Target, RecoveryReason Reason);
