using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Decides what a follower does with the entries that it receives. Every method is a pure function, and <see cref="RaftNode"/> acts on the result.
/// </summary>
internal static class AppendRules
{
    /// <summary>Classifies an append from the leader of the current term.</summary>
    public static AppendCheckResult Classify(RaftState state, in Follower follower, NodeId leader, LogPosition previous, ReadOnlySpan<Entry> entries)
    {
        // A leader's log only grows during its term, so the entries that have been matched with it cannot change.
        if (FindDifference(state, previous, entries, follower.MatchIndex) is { } changed)
            return new AppendCheckResult(AppendOutcome.LeaderChangedEntry, new LogConflict(default, changed));
        if (follower.IsAbandoned) return new AppendCheckResult(AppendOutcome.AlreadyAbandoned);
        if (FindGivenUpEntries(state, leader) is { } givenUp) return new AppendCheckResult(AppendOutcome.HoldsGivenUpEntries, givenUp);
        if (FindDifference(state, previous, entries, state.CommitIndex) is { } contradicting)
            return new AppendCheckResult(AppendOutcome.HoldsGivenUpEntries, new LogConflict(state.Committed, contradicting));

        if (previous.Index < state.Log.Base.Index) return new AppendCheckResult(AppendOutcome.PreviousEntryCompacted);
        if (!state.Log.Contains(previous)) return new AppendCheckResult(AppendOutcome.PreviousEntryMissing);
        return new AppendCheckResult(HasOmittedData(entries) && !follower.MayLackData ? AppendOutcome.DataOmitted : AppendOutcome.Accept);
    }

    /// <summary>
    /// Returns the event that describes the first entry which this node cannot read, or null if it can read all. Such an entry has a newer feature level (Z14)
    /// or an invalid configuration (M2), and the node could not apply anything after it.
    /// </summary>
    public static NodeEvent? FindUnreadable(RaftState state, NodeId from, ReadOnlySpan<Entry> entries)
    {
        foreach (ref readonly Entry entry in entries)
        {
            if (FindUnknownLevel(state, entry.Stamp.Level) is { } outdated) return outdated;
            if (entry.Kind == EntryKind.Membership && MembershipFormat.TryRead(entry.Payload.Span) is null)
                return new RejectedMessage(from, ImpossibleMessage.UnreadableMembers, entry.Index, 0);
        }

        return null;
    }

    /// <summary>Returns the event to report if this node cannot read data of a feature level, and otherwise null.</summary>
    public static OutdatedProgram? FindUnknownLevel(RaftState state, FeatureLevel level) =>
        level > state.Options.KnownLevel ? new OutdatedProgram(state.Id, state.Options.KnownLevel, level) : null;

    /// <summary>
    /// Finds entries in this node's log that the leader's cluster gave up while this node was down. They may have been committed, and this may be the only
    /// copy, so the node must keep them (Y7). A log that is no more up to date than the last entry which the cluster kept has no such entries.
    /// </summary>
    public static LogConflict? FindGivenUpEntries(RaftState state, NodeId leader)
    {
        ref readonly DirectoryStamp stamp = ref state.Gate.StampOf(leader);
        if (stamp.History == state.Membership.History) return null;
        foreach (ref readonly AcceptedLoss loss in stamp.Losses.All)
        {
            LogPosition last = state.Log.LastAtOrBelow(state.Log.LastIndex, loss.Term);
            if (last.Term <= loss.Term && last > loss.Kept) return new LogConflict(last, loss.Kept);
        }

        return null;
    }

    /// <summary>Whether the log has an entry of another term at a position that is not after <paramref name="throughIndex"/>.</summary>
    public static bool DiffersAt(RaftState state, LogPosition position, long throughIndex) =>
        position.Index <= throughIndex && state.Log.TryTermAt(position.Index, out long term) && term != position.Term;

    public static bool HasOmittedData(ReadOnlySpan<Entry> entries)
    {
        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Kind == EntryKind.Omitted) return true;
        }

        return false;
    }

    /// <summary>Returns the first position of an append, up to <paramref name="throughIndex"/>, at which the log has an entry of another term.</summary>
    private static LogPosition? FindDifference(RaftState state, LogPosition previous, ReadOnlySpan<Entry> entries, long throughIndex)
    {
        if (DiffersAt(state, previous, throughIndex)) return previous;
        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Index > throughIndex) break;
            if (DiffersAt(state, entry.Position, throughIndex)) return entry.Position;
        }

        return null;
    }

    /// <summary>What the rules need to know about the follower besides its <see cref="RaftState"/>.</summary>
    /// <param name="MatchIndex">The index up to which its log is known to match the current leader's.</param>
    /// <param name="IsAbandoned">Whether it already knows that it holds entries which the cluster has given up.</param>
    /// <param name="MayLackData">Whether it is a witness, and so may store entries without their data.</param>
    public readonly record struct Follower(long MatchIndex, bool IsAbandoned, bool MayLackData);
}
