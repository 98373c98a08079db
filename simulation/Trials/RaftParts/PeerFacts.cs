using DEngine.Core.Replication;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>What a <see cref="PeerProgress"/> says at one moment.</summary>
internal readonly record struct PeerFacts(
    long Match, long Next, ReplicationState State, TimeSpan? ProbeSentAt, long CommitSent, long ConfirmedRound, TimeSpan LastContact, TimeSpan? AbandonedAt,
    PeerRecovery? Recovery, long ForkedInRound, long? ReplacedInRound)
{
    public static PeerFacts Of(PeerProgress peer) => new(
        peer.Match, peer.Next, peer.State, peer.ProbeSentAt, peer.CommitSent, peer.ConfirmedRound, peer.LastContact, peer.AbandonedAt, peer.Recovery,
        peer.ForkedInRound, peer.IsReplaced ? peer.ReplacedInRound : null);

    public static PeerFacts Unknown(long next, TimeSpan now) => new(0, next, ReplicationState.Probe, null, 0, 0, now, null, null, -1, null);

    public PeerFacts Probing(long next) => this with { State = ReplicationState.Probe, Next = next, ProbeSentAt = null };

    /// <summary>The peer has started again: nothing that it has said holds, but a snapshot on its way goes on.</summary>
    public PeerFacts InNewLife(long next) => (State == ReplicationState.Snapshot ? this : Probing(next)) with { Match = 0, CommitSent = 0, AbandonedAt = null };

    public PeerFacts Forked(long next, long round) => InNewLife(next) with { ForkedInRound = round };

    public PeerFacts Replaced(long next, long round) => Forked(next, round) with { State = ReplicationState.Probe, Next = next, ReplacedInRound = round };
}
