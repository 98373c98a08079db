using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Abandonment: after an accepted loss a node may come back that holds committed entries which the others have given up. It cannot take back what it has
/// applied, and no leader may count it for entries that it holds otherwise. So positions in acknowledgements carry terms, a leader compares them with its own
/// log, and a node that is contradicted takes no part any more (Y6). If it does not know that its entries were committed, it finds out by what the leader says
/// of accepted losses (Y7). It goes on running, and no other node ends by what it says.
/// </summary>
public sealed partial class RaftNode
{
    private readonly LeaderMatch _match = new();

    /// <summary>
    /// This node holds what its cluster has given up: it neither votes, campaigns, acknowledges nor serves, until its directory has been replaced.
    /// </summary>
    public bool IsAbandoned => _recovery.IsAbandoned;

    /// <summary>Up to here this node's log is known to be its present leader's, entry by entry; 0: nothing is known.</summary>
    public long AgreedIndex => _match.IndexIn(Term);

    /// <summary>The last entry that this node holds as committed.</summary>
    private LogPosition Committed
    {
        get
        {
            bool isKnown = Log.TryTermAt(CommitIndex, out long term);
            Invariant.Holds(isKnown, "what is committed is known", CommitIndex, Log.Base);
            return new LogPosition(term, CommitIndex);
        }
    }

    /// <summary>
    /// The history from the first entry of a leader on that was elected with the votes of nodes that had accepted a loss: what was given up lies on another
    /// branch (Z6). A node that has accepted it says so with every vote until it has seen that entry committed.
    /// </summary>
    /// <param name="givenUpTerm">See <see cref="Elections.Election.GivenUpTerm"/>.</param>
    private Membership Branch(long givenUpTerm)
    {
        HistoryId history = Membership.History with { Branch = 1 + (_random.NextUInt64() >> 1) };

        // A voter may have accepted the loss in the leader's own term, which has no entry to lose yet (second-loss.scenario).
        long term = Math.Min(givenUpTerm, Term - 1);
        return Membership.With(history, term > 0 ? Membership.Losses.With(new AcceptedLoss(term, Log.Last)) : Membership.Losses);
    }

    /// <summary>
    /// Whether this node holds entries that the leader's cluster has given up while it was away. They may have been committed, and this may be the only copy:
    /// so it keeps them, and is abandoned (Y7). What ends at or before the last entry that was kept, in the order of elections, had not been committed.
    /// </summary>
    private bool HoldsWhatWasGivenUp(NodeId leader)
    {
        if (TellsIfAbandoned()) return true;
        DirectoryStamp said = _gate.StampOf(leader);
        if (said.History == Membership.History) return false;
        foreach (ref readonly AcceptedLoss loss in said.Losses.All)
        {
            LogPosition last = Log.LastAtOrBelow(Log.LastIndex, loss.Term);
            if (last.Term > loss.Term || last <= loss.Kept) continue;
            Abandon(last, loss.Kept);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Whether an append contradicts what is committed here: the two logs differ at or before the commit index. A late copy does not, for a leader never
    /// changes an entry in its term.
    /// </summary>
    private bool IsAbandonedBy(LogPosition previous, ReadOnlySpan<Entry> entries)
    {
        if (IsContradictedBy(previous))
        {
            Abandon(Committed, previous);
            return true;
        }

        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Index > CommitIndex) break;
            if (!IsContradictedBy(entry.Position)) continue;
            Abandon(Committed, entry.Position);
            return true;
        }

        return false;
    }

    private bool IsContradictedBy(LogPosition position) =>
        position.Index <= CommitIndex && Log.TryTermAt(position.Index, out long term) && term != position.Term;

    /// <summary>A follower claims to hold as committed an entry that this leader's log does not have.</summary>
    private void OnContradicted(PeerProgress peer, LogPosition claimed)
    {
        peer.AbandonedAt = _now;
        LogPosition own = Backlog.TryTermAt(claimed.Index, out long term) ? new LogPosition(term, claimed.Index) : Log.Last;
        Effects.Outbox.Send(peer.Id, Notice(RecoveryStep.Contradiction, 0, own));
    }

    /// <summary>
    /// The leader has no such entry as this node has said to hold as committed. Where the leader's log ended before it: a leader has from its election on
    /// whatever was committed in earlier terms, so if its log has ever ended before an entry of an earlier term, that entry has been given up. Of an entry of
    /// its own term a late message says nothing.
    /// </summary>
    private void OnContradiction(NodeId from, in RecoveryNotice notice)
    {
        if (notice.Term != Term || from != Leader || Role != Role.Follower || TellsIfAbandoned()) return;
        if (AgreedIndex >= CommitIndex)
        {
            Refuse(from, ImpossibleWord.ChangedEntry, notice.Last.Index, AgreedIndex);
            return;
        }

        bool endsBefore = notice.Last.Index < CommitIndex && Committed.Term < Term;
        if (endsBefore || IsContradictedBy(notice.Last)) Abandon(Committed, notice.Last);
    }

    /// <param name="held">What this node holds, and the leader does not.</param>
    /// <param name="instead">What the leader has instead.</param>
    private void Abandon(LogPosition held, LogPosition instead)
    {
        _recovery.Abandon();
        Effects.Events.Add(new RecoveryEvent(RecoveryStage.Abandoned, Recovery, held, instead));
        TellStanding();
        TellsIfAbandoned();
    }

    /// <summary>Tells the leader, whenever that has sent something: it may be a new one.</summary>
    private bool TellsIfAbandoned()
    {
        if (IsAbandoned) Effects.Outbox.Send(Leader, Notice(RecoveryStep.Abandoned, 0, Committed));
        return IsAbandoned;
    }
}
