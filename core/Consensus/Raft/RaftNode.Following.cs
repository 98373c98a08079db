using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>The follower's side of log replication (paper §5.3).</summary>
internal sealed partial class RaftNode
{
    private readonly LeaderMatch _match = new();

    /// <summary>The index up to which this node's log is known to match the current leader's, or 0 if nothing is known.</summary>
    public long AgreedIndex => _match.IndexIn(Term);

    /// <summary>
    /// The outbox for responses that confirm a leader but promise nothing about the log. They need not wait for the disk, unless the term itself is not
    /// durable: a lease may rely on them, and a node that a crash sets back to term 0 would not know that it must wait for that lease to expire (R3).
    /// </summary>
    private Outbox Confirmations => Tickets.DurableHardState.Term == Term ? Effects.Outbox : Effects.AfterPersist;

    /// <summary>Handles the paper's AppendEntries request.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="request">The header.</param>
    /// <param name="entries">The entries that follow the request's previous position. Their payloads are kept.</param>
    /// <param name="now">The time of arrival.</param>
    public void OnAppendRequest(NodeId from, in AppendRequest request, ReadOnlySpan<Entry> entries, TimeSpan now)
    {
        Invariant.Holds(request.EntryCount == entries.Length, "an append contains as many entries as it declares", request.EntryCount, entries.Length);
        if (AppendRules.FindUnreadable(_state, from, entries) is { } unreadable)
        {
            _state.Report(unreadable);
            return;
        }

        if (!TryFollow(from, request.Term, now)) return;
        _match.OnRound(Term, request.Round);
        _state.Commitment.OnLeaderCommit(Term, request.CommitIndex);
        AppendCheckResult decision = AppendRules.Classify(_state, new(AgreedIndex, IsAbandoned, MayLackData), from, request.Previous, entries);
        switch (decision.Outcome)
        {
            case AppendOutcome.Accept:
                AppendMissing(entries);
                LogPosition matched = entries.IsEmpty ? request.Previous : entries[^1].Position;
                OnMatched(matched.Index);
                _state.Commitment.Follow(Math.Min(request.CommitIndex, matched.Index));
                EndRecoveryIfDone();
                Acknowledge(from, matched);
                break;
            case AppendOutcome.PreviousEntryMissing:
                LogPosition hint = Log.LastAtOrBelow(request.Previous.Index, request.Previous.Term);
                Confirmations.Send(from, new AppendRejected(Term, request.Previous.Index, hint, RoundForResponse(request.Round), Identity));
                break;
            case AppendOutcome.PreviousEntryCompacted:
                // Compacted entries are committed. The leader checks that its own log has this position (Y6).
                Acknowledge(from, _state.Committed);
                break;
            case AppendOutcome.LeaderChangedEntry:
                Refuse(from, ImpossibleMessage.ChangedEntry, decision.Conflict.Leaders.Index, AgreedIndex);
                break;
            case AppendOutcome.HoldsGivenUpEntries:
                Abandon(decision.Conflict);
                break;
            case AppendOutcome.AlreadyAbandoned:
                SendAbandonedNotice();
                break;
            case AppendOutcome.DataOmitted:
                ReportOmittedData(from);
                break;
        }
    }

    public void OnHeartbeat(NodeId from, in Heartbeat heartbeat, TimeSpan now)
    {
        if (!TryFollow(from, heartbeat.Term, now)) return;
        if (IsAbandoned)
        {
            SendAbandonedNotice();
            return;
        }

        _time.OnHeartbeat(heartbeat);
        _match.OnRound(Term, heartbeat.Round);

        // The leader may rely on entries that this directory acknowledged and has lost since. So only entries that were matched after the last startup are
        // committed.
        _state.Commitment.Follow(Math.Min(heartbeat.CommitIndex, AgreedIndex));
        RequestRecovery();
        EndRecoveryIfDone();
        if (heartbeat.Round == 0) return;
        Confirmations.Send(from, new HeartbeatResponse(Term, RoundForResponse(heartbeat.Round), Identity) { DateMs = _time.DateMs });
    }

    /// <summary>Reports that a peer has sent something that no correct node sends (M2). The message has no other effect.</summary>
    public void Refuse(NodeId from, ImpossibleMessage word, long said, long known) => _state.Report(new RejectedMessage(from, word, said, known));

    /// <summary>
    /// Reports the first entry that this node cannot read, and returns whether there is one. Such an entry has a newer feature level or an invalid
    /// configuration.
    /// </summary>
    public bool RefusesMembers(NodeId from, ReadOnlySpan<Entry> entries)
    {
        if (AppendRules.FindUnreadable(_state, from, entries) is not { } unreadable) return false;
        _state.Report(unreadable);
        return true;
    }

    /// <summary>Reports a response from a node other than the one that was asked (M2). The caller ignores that response.</summary>
    internal void ReportWrongResponder(NodeId from, NodeId asked) => Refuse(from, ImpossibleMessage.StolenAnswer, from.Value, asked.Value);

    /// <summary>
    /// Creates a follower's request for a read index. If this node counts toward a quorum, the request includes an endorsement: this node's term and
    /// data directory, which confirm the leader for this one request and may save it a confirmation round (R9).
    /// </summary>
    internal ReadIndexRequest NewReadRequest(ulong id, ReadConsistency consistency)
    {
        Invariant.Holds(Role == Role.Follower && !Leader.IsNone, "only a follower that knows its term's leader requests a read index (R9)", Role, Leader);
        return new ReadIndexRequest(id, consistency) { Endorsement = Counts && IsMember ? new Endorsement(Term, Identity) : null };
    }

    /// <summary>
    /// Whether the applied entries are known to be in the current leader's log. After a restart or an accepted data loss, a node may have applied entries that
    /// were given up, and not know it yet (Y6). An index that the leader has confirmed then says nothing about this node's state.
    /// </summary>
    internal bool MatchesLeaderThrough(long appliedIndex) => IsLeader || AgreedIndex >= appliedIndex;

    /// <summary>Follows the sender as the leader of its term. Returns false if that term is over (figure 2, rule 1), or has another leader.</summary>
    private bool TryFollow(NodeId from, long term, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (term < Term)
        {
            Effects.Outbox.Send(from, new StaleTerm(Term));
            return false;
        }

        if (IsSecondLeader(from, term))
        {
            Refuse(from, ImpossibleMessage.SecondLeader, term, Leader.Value);
            return false;
        }

        if (term > Term || Role != Role.Follower || Leader != from) BecomeFollower(term, from);
        _time.OnLeaderContact();
        _election.OnLeaderContact(now);
        ResetElectionTimer();
        return true;
    }

    /// <summary>Whether a peer claims to lead a term that another node leads, which election safety rules out (E1).</summary>
    private bool IsSecondLeader(NodeId from, long term) => term == Term && !Leader.IsNone && Leader != from;

    /// <summary>
    /// Tells the leader, as soon as the entries are durable, that the log matches up to a position. The response carries the latest confirmation
    /// round that this node has received. A leader that ignores older responses, because the data directory may have been copied, recognizes a new
    /// one by that number.
    /// </summary>
    private void Acknowledge(NodeId leader, LogPosition match) =>
        Effects.AfterPersist.Send(leader, new AppendAccepted(Term, match, RoundForResponse(_match.RoundIn(Term)), RecoveryIdForAcks, Identity));

    /// <summary>
    /// Appends the entries that the log lacks. The log is truncated only at a real conflict, because a delayed copy of an old append must not remove newer
    /// entries (L2, BUGS L1).
    /// </summary>
    private void AppendMissing(ReadOnlySpan<Entry> entries)
    {
        for (int i = 0; i < entries.Length; i++)
        {
            ref readonly Entry entry = ref entries[i];
            if (Log.Contains(entry.Position)) continue;
            if (entry.Index <= Log.LastIndex) TruncateFrom(entry.Index);
            foreach (ref readonly Entry missing in entries[i..])
            {
                Log.Append(missing);
                Effects.Persist.Add(missing);
                OnAppended(missing);
            }

            return;
        }
    }

    /// <summary>Records that this node's log matches the leader's up to an index.</summary>
    private void OnMatched(long index)
    {
        _match.Advance(Term, index);
        OnAppendedTo();
        BeginRecoveryUnderLeader();
    }

    private void TruncateFrom(long index)
    {
        Invariant.Holds(index > CommitIndex, "committed entries are never removed (L3)", index, CommitIndex);
        Log.TruncateFrom(index);
        Effects.Persist.Truncate(index);
        _compaction.OnTruncated();
        Tickets.Truncate(index - 1);
        if (_state.Memberships.TruncateFrom(index)) OnMembershipChanged();
    }
}
