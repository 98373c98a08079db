using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Abandonment. After an accepted data loss, a node may return with committed entries that the rest of the cluster has given up. It cannot undo what it has
/// applied, and no leader may count it for an index at which it holds a different entry. So an acknowledgment carries a term as well as an index, the leader
/// compares that position with its own log, and a node whose log is contradicted stops participating (Y6). A node that does not know that its entries were
/// committed detects the conflict from the leader's list of accepted losses (Y7). An abandoned node keeps running, and its messages terminate no other node.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Whether this node holds entries that its cluster has given up. It then does not vote, campaign, acknowledge entries or serve clients until its data
    /// directory has been replaced.
    /// </summary>
    public bool IsAbandoned => _recovery.IsAbandoned;

    /// <summary>
    /// Returns the first configuration of a leader that was elected by nodes that had accepted a data loss. It gives the cluster history a new branch
    /// id, a random number that distinguishes the log after the loss from the log that contained the entries which were given up (Z6). A node that
    /// has accepted the loss reports that with every vote until it has seen this configuration committed.
    /// </summary>
    /// <param name="givenUpTerm">See <see cref="Elections.Election.GivenUpTerm"/>.</param>
    private Membership CreateConfigurationAfterLoss(long givenUpTerm)
    {
        HistoryId history = Membership.History with { Branch = 1 + (_random.NextUInt64() >> 1) };
        history = ContinueFencingTokens(history, Membership.History.Branch, Membership.Level);

        // A voter may have accepted the loss in the leader's own term, but that term has no entries yet, so none of them can be lost (second-loss.scenario).
        long term = Math.Min(givenUpTerm, Term - 1);
        return Membership.With(history, term > 0 ? Membership.Losses.With(new AcceptedLoss(term, Log.Last)) : Membership.Losses);
    }

    /// <summary>
    /// Handles the leader's notice that its log lacks an entry which this node has acknowledged as committed. From its election on, a leader has every entry
    /// that was committed in an earlier term. So if its log has ever ended before such an entry, that entry has been given up. For an entry of the leader's own
    /// term, a shorter log proves nothing, because the notice may have been delayed.
    /// </summary>
    private void OnContradiction(NodeId from, in RecoveryNotice notice)
    {
        if (notice.Term != Term || from != Leader || Role != Role.Follower) return;
        if (IsAbandoned)
        {
            SendAbandonedNotice();
            return;
        }

        if (AgreedIndex >= CommitIndex)
        {
            Refuse(from, ImpossibleMessage.ChangedEntry, notice.Last.Index, AgreedIndex);
            return;
        }

        bool endsBefore = notice.Last.Index < CommitIndex && _state.Committed.Term < Term;
        if (endsBefore || AppendRules.DiffersAt(_state, notice.Last, CommitIndex)) Abandon(new LogConflict(_state.Committed, notice.Last));
    }

    private void Abandon(LogConflict conflict)
    {
        _recovery.Abandon();
        _state.Report(new RecoveryEvent(RecoveryStage.Abandoned, Recovery, conflict.Own, conflict.Leaders));
        ReportStanding();
        SendAbandonedNotice();
    }

    /// <summary>An abandoned node sends this in response to every message of a leader, because that leader may be new.</summary>
    private void SendAbandonedNotice() => Effects.Outbox.Send(Leader, Notice(RecoveryStep.Abandoned, 0, _state.Committed));
}
