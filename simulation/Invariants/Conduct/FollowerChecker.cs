using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// Checks that a node adopts each higher term that it learns of, and does not act on a message from a leader of an older term or on one that it rejects.
/// </summary>
internal sealed class FollowerChecker(RaftNode raft, CampaignChecker campaigns)
{
    private (LogPosition Last, long Committed, int SnapshotRequests) _before;

    private (LogPosition Last, long Committed, int SnapshotRequests) Held => (raft.Log.Last, raft.CommitIndex, raft.Effects.Snapshots.Count);

    public void BeforeFrame() => _before = Held;

    /// <param name="heard">A frame that the node has processed.</param>
    /// <param name="stance">The node's state before the frame.</param>
    /// <param name="isRejected">Whether the node has reported that it rejects the frame.</param>
    /// <param name="now">The current time, by the node's clock.</param>
    public void OnFrame(in ReceivedFrame heard, in RoleState stance, bool isRejected, TimeSpan now)
    {
        if (heard.Term > raft.Term && heard.IsValid && TellsTerm(heard, stance, now))
            throw new ViolationException($"TERM {raft.Id} learns of term {heard.Term} from a {heard.Kind} of {heard.From}, but stays in {raft.Term}");
        if (heard.IsOfLeader && Held != _before && (isRejected || heard.Term < stance.Term || raft.IsAbandoned))
            throw new ViolationException($"TERM {raft.Id} acts on a {heard.Kind} from {heard.From}, which it has no reason to obey");
    }

    private bool TellsTerm(in ReceivedFrame heard, in RoleState stance, TimeSpan now) => heard.IsOfFollower || heard.Kind switch
    {
        MessageKind.VoteResponse or MessageKind.StaleTerm => true,
        MessageKind.PreVoteResponse => !heard.As<PreVoteResponse>().Granted,
        MessageKind.VoteRequest => heard.As<VoteRequest>().LeadershipTransfer || !campaigns.MayProtect(stance, now),
        MessageKind.RecoveryNotice => heard.As<RecoveryNotice>().Step is RecoveryStep.Request or RecoveryStep.Over or RecoveryStep.Abandoned,
        _ => false,
    };
}
