using DEngine.Core.Output;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>The follower's side of replication (paper §5.3).</summary>
public sealed partial class RaftNode
{
    /// <summary>
    /// Where answers go that confirm a leader and promise nothing of the log. They overtake the disk, except while the term itself is not durable: a lease may
    /// rest on them, and a node that a crash threw back to term 0 would not know to wait it out (invariant R3).
    /// </summary>
    private Outbox Confirmations => _tickets.DurableHardState.Term == Term ? Effects.Outbox : Effects.AfterPersist;

    /// <param name="from">The sender.</param>
    /// <param name="request">The header.</param>
    /// <param name="entries">Contiguous from the previous position on; their payloads are kept.</param>
    /// <param name="now">The instant of arrival.</param>
    public void OnAppendRequest(NodeId from, in AppendRequest request, ReadOnlySpan<Entry> entries, TimeSpan now)
    {
        Invariant.Holds(request.EntryCount == entries.Length, "an append brings the entries it announces", request.EntryCount, entries.Length);
        if (RefusesMembers(from, entries) || !FollowLeader(from, request.Term, now)) return;
        _match.OnRound(Term, request.Round);
        _commitment.OnTold(Term, request.CommitIndex);
        if (RefusesChange(from, request.Previous, entries) || HoldsWhatWasGivenUp(from) || IsAbandonedBy(request.Previous, entries)) return;
        if (request.Previous.Index < Log.Base.Index)
        {
            // All of it may be compacted here, and what is compacted is committed: the leader finds out whether it has that as well (Y6).
            Acknowledge(from, Committed);
            return;
        }

        if (!Log.Contains(request.Previous))
        {
            LogPosition hint = Log.LastAtOrBelow(request.Previous.Index, request.Previous.Term);
            Confirmations.Send(from, new AppendRejected(Term, request.Previous.Index, hint, Confirmable(request.Round), Identity));
            return;
        }

        if (RefusesOmitted(from, entries)) return;
        AppendMissing(entries);
        LogPosition matched = entries.IsEmpty ? request.Previous : entries[^1].Position;
        OnMatched(matched.Index);
        _commitment.Follow(Math.Min(request.CommitIndex, matched.Index));
        EndRecoveryIfDone();
        Acknowledge(from, matched);
    }

    public void OnHeartbeat(NodeId from, in Heartbeat heartbeat, TimeSpan now)
    {
        if (!FollowLeader(from, heartbeat.Term, now) || TellsIfAbandoned()) return;
        if (Log.Last.Term == Term) _clusterClock.Follow(Term, heartbeat.Time, now);
        _match.OnRound(Term, heartbeat.Round);
        long commitIndex = Believable(heartbeat.CommitIndex);
        _commitment.Follow(commitIndex);
        RequestRecovery();
        EndRecoveryIfDone();
        if (heartbeat.Round != 0) Confirmations.Send(from, new HeartbeatResponse(Term, Confirmable(heartbeat.Round), Identity) { DateMs = DateMsFor(from) });
    }

    /// <summary>
    /// Promises, as soon as the disk allows, that everything up to an entry is here. Names the latest round that was heard, so that a leader which doubts what
    /// came before a round can tell.
    /// </summary>
    private void Acknowledge(NodeId leader, LogPosition match) =>
        Effects.AfterPersist.Send(leader, new AppendAccepted(Term, match, Confirmable(_match.RoundIn(Term)), RecoveryMark, Identity));

    /// <summary>Recognises the sender as leader of the term it names. False when that term is past, which is answered, or led by another.</summary>
    private bool FollowLeader(NodeId from, long term, TimeSpan now)
    {
        AdvanceTo(now);
        if (term < Term)
        {
            Effects.Outbox.Send(from, new StaleTerm(Term));
            return false;
        }

        if (RefusesLeader(from, term)) return false;
        if (term > Term || Role != Role.Follower || Leader != from) BecomeFollower(term, from);
        _voterDates.Clear();
        _election.OnLeaderContact(now);
        ResetElectionTimer();
        return true;
    }

    /// <summary>
    /// Adds what is not there yet. The log is cut only at a real conflict: a late copy of an old append must not undo newer entries (L2, BUGS L1).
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

    private void TruncateFrom(long index)
    {
        Invariant.Holds(index > CommitIndex, "committed entries are never removed (L3)", index, CommitIndex);
        Log.TruncateFrom(index);
        Effects.Persist.Truncate(index);
        _compaction.OnTruncated();
        _tickets.Truncate(index - 1);
        if (_memberships.TruncateFrom(index)) OnMembershipChanged();
    }
}
