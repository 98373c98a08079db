using DEngine.Core.Replication;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Witnesses: members that store the positions of entries but not their data (thesis §11.7.2). The voters that do store data are called servers here.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>The maximum number of entries that a witness sends to a candidate in one message.</summary>
    private const int WitnessedEntriesMax = 64;

    /// <summary>
    /// Whether this node is a witness, which never leads or serves clients. It is one if the configuration says so, or if its data directory lacks data,
    /// regardless of the configuration (W1).
    /// </summary>
    public bool IsWitness => LacksData || Membership.IsWitness(Id);

    /// <summary>Whether this data directory holds an entry or a snapshot without data, or has held one since the node started.</summary>
    internal bool LacksData { get; private set; }

    /// <summary>
    /// Whether this node may store entries and snapshots without data. A peer's message alone does not make it a witness, because the message may be meant for
    /// an earlier node with the same id.
    /// </summary>
    private bool MayLackData => LacksData || Listed.IsWitness(Id) || (Membership.IsWitness(Id) && IsKnownAs(Id, Identity));

    /// <summary>
    /// Validates entries that a peer has sent to fill a gap in the log. Returns false, and reports why, if this node cannot read them, or if they lack their
    /// data and this node is not a witness.
    /// </summary>
    internal bool ValidateRepairEntries(NodeId from, ReadOnlySpan<Entry> entries)
    {
        if (AppendRules.FindUnreadable(_state, from, entries) is { } unreadable) _state.Report(unreadable);
        else if (AppendRules.HasOmittedData(entries) && !MayLackData) ReportOmittedData(from);
        else return true;
        return false;
    }

    /// <summary>Whether an entry is sent to a witness in full. Such an entry holds no command.</summary>
    internal static bool IsSentToWitnessInFull(in Entry entry) =>
        entry.Kind == EntryKind.Membership || (entry.Kind == EntryKind.Noop && EntryRules.Of(entry.Stamp.Level).WitnessesKeepNoops);

    /// <summary>
    /// Appends the suffix of a witness's log to this log, while there is no leader. This is safe because the log is then a prefix of an earlier leader's, as if
    /// that leader's last append had been delayed, and because nothing is acknowledged.
    /// </summary>
    /// <returns>False if the entries are not such a suffix. The log is unchanged then.</returns>
    internal bool TakeWitnessed(NodeId from, LogPosition previous, ReadOnlySpan<Entry> entries, TimeSpan now)
    {
        _state.AdvanceTo(now);
        bool isLookingForLeader = Leader.IsNone && Role != Role.Candidate && IsMember && !IsRecovering && !IsWitness;
        if (!isLookingForLeader || !Membership.IsWitness(from) || !IsKnownAs(from, StampOf(from).Directory)) return false;
        if (entries.IsEmpty || previous != Log.Last || entries[^1].Term > Term) return false;
        foreach (ref readonly Entry entry in entries)
        {
            if (!IsSentToWitnessInFull(entry)) return false;
        }

        if (!ValidateRepairEntries(from, entries)) return false;

        // Any pre-votes were granted for the shorter log, and possibly under another configuration.
        BecomeFollower(Term, NodeId.None);
        AppendMissing(entries);
        return true;
    }

    /// <summary>
    /// Called when this witness has denied its pre-vote to a candidate with a shorter log. If the candidate lacks only no-ops and configurations, the witness
    /// sends them. Otherwise only another server can supply the entries, and the witness tells the candidate so.
    /// </summary>
    private void RespondToShorterCandidate(NodeId candidate, LogPosition last)
    {
        bool canGive = EntryRules.Of(Membership.Level).WitnessesKeepNoops && IsMember && !IsRecovering && !IsOutdated(candidate) && Log.Contains(last);
        for (long index = last.Index + 1; canGive && index <= Log.LastIndex; index++) canGive = IsSentToWitnessInFull(Log[index]);
        if (!canGive)
        {
            Effects.Outbox.Send(candidate, Notice(RecoveryStep.Witnessed, 0, Log.Last));
            return;
        }

        // The anchor is the position after the last entry sent, in that entry's term. It need not exist: if it does, exactly these entries precede it.
        int count = 1;
        for (long bytes = Log[last.Index + 1].Size; count < Math.Min(Log.LastIndex - last.Index, WitnessedEntriesMax); count++)
        {
            if ((bytes += Log[last.Index + count + 1].Size) > Options.AppendBytesMax) break;
        }

        LogPosition end = Log[last.Index + count].Position;
        Effects.Outbox.Send(candidate, new FillAnswer(new LogPosition(end.Term, end.Index + 1), last, count));
    }

    private void ReportOmittedData(NodeId from) => _state.Report(new WitnessEvent(WitnessStage.NotAgreed, from));
}
