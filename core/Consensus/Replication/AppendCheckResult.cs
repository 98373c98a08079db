using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>What a follower does with an append from its current leader. The first three outcomes are those of the paper.</summary>
internal enum AppendOutcome : byte
{
    /// <summary>The log has the previous entry, so the new entries are appended (figure 2, rules 3 to 5).</summary>
    Accept,

    /// <summary>The log lacks the previous entry, or has one of another term there (figure 2, rule 2).</summary>
    PreviousEntryMissing,

    /// <summary>The previous entry has been compacted, so it cannot be compared (paper §7).</summary>
    PreviousEntryCompacted,

    /// <summary>The leader contradicts an entry that it has sent before in this term, which no correct leader does (M2).</summary>
    LeaderChangedEntry,

    /// <summary>This node holds entries that the cluster has given up after a data loss (Y6, Y7).</summary>
    HoldsGivenUpEntries,

    /// <summary>This node has found that out before, and accepts nothing.</summary>
    AlreadyAbandoned,

    /// <summary>The leader has sent entries without their data to a node that is not a witness (W1).</summary>
    DataOmitted,
}

/// <summary>The result of <see cref="AppendRules.Classify"/>.</summary>
/// <param name="Outcome">What to do.</param>
/// <param name="Conflict">
/// For <see cref="AppendOutcome.LeaderChangedEntry"/> and <see cref="AppendOutcome.HoldsGivenUpEntries"/>, where the logs differ.
/// </param>
internal readonly record struct AppendCheckResult(AppendOutcome Outcome, LogConflict Conflict = default);

/// <summary>A difference between a follower's log and its leader's that replication must not resolve by truncating the follower's log.</summary>
/// <param name="Own">What the follower has.</param>
/// <param name="Leaders">What the leader has instead.</param>
internal readonly record struct LogConflict(LogPosition Own, LogPosition Leaders);
