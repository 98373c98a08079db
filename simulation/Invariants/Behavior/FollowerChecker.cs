using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that a node adopts each higher term that it learns of, and does not act on a message from a leader of an older term or on one that it rejects.
/// </summary>
internal sealed class FollowerChecker(RaftNode raft, CampaignChecker campaigns)
{
    private (LogPosition Last, long Committed, int SnapshotRequests) _before;

    private (LogPosition Last, long Committed, int SnapshotRequests) CurrentLogState => (raft.Log.Last, raft.CommitIndex, raft.Effects.Snapshots.Count);

    public void BeforeFrame() => _before = CurrentLogState;

    /// <param name="received">A frame that the node has processed.</param>
    /// <param name="roleState">The node's state before the frame.</param>
    /// <param name="isRejected">Whether the node has reported that it rejects the frame.</param>
    /// <param name="now">The current time, by the node's clock.</param>
    public void OnFrame(in ReceivedFrame received, in RoleState roleState, bool isRejected, TimeSpan now)
    {
        if (received.Term > raft.Term && received.IsValid && CarriesTerm(received, roleState, now))
            throw new ViolationException($"TERM {raft.Id} learns of term {received.Term} from a {received.Kind} of {received.From}, but stays in {raft.Term}");
        if (received.IsLeaderMessage && CurrentLogState != _before && (isRejected || received.Term < roleState.Term || raft.IsAbandoned))
            throw new ViolationException($"TERM {raft.Id} acts on a {received.Kind} from {received.From}, which it has no reason to obey");
    }

    private bool CarriesTerm(in ReceivedFrame received, in RoleState roleState, TimeSpan now) => received.IsFollowerResponse || received.Kind switch
    {
        MessageKind.VoteResponse or MessageKind.StaleTerm => true,
        MessageKind.PreVoteResponse => !received.As<PreVoteResponse>().Granted,
        MessageKind.VoteRequest => received.As<VoteRequest>().LeadershipTransfer || !campaigns.MayProtectLeader(roleState, now),
        MessageKind.RecoveryNotice => received.As<RecoveryNotice>().Step is RecoveryStep.Request or RecoveryStep.Over or RecoveryStep.Abandoned,
        _ => false,
    };
}
