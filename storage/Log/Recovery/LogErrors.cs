using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Creates the messages and exceptions for data that recovery rejects. They say where the problem is, which entries are affected, and what to do (D5).
/// </summary>
internal static class LogErrors
{
    private const string Advice =
        $"Durable data may be lost, so this node must not vote or acknowledge writes with what remains. Its log has not been changed. {ResetAdvice.Text}";

    /// <summary>Describes what cannot be read, in one line.</summary>
    public static string Describe(string file, long offset, long firstIndex, long lastIndex, string witness) =>
        $"{file} is corrupted at offset {offset}: {Range(firstIndex, lastIndex)} cannot be read ({witness})";

    /// <summary>Describes everything that a replay could not read, in one line, or returns an empty string if it read everything.</summary>
    public static string Of(LogReplay replay) => string.Join("; ", replay.IsReachUncertain
        ? [.. replay.Corruptions, $"{HardStateFile.Name} is corrupted, so the node cannot verify that the log has lost no entries after "
            + $"index {replay.Extent.Last}"]
        : replay.Corruptions);

    /// <summary>Reports that the term and vote may be in the unreadable data, and that their copy cannot be read either.</summary>
    public static StorageDamagedException HardState(string corruption) =>
        new($"{corruption}. The unreadable data may include the term and vote, and their copy in {HardStateFile.Name} cannot be read either, "
            + "so this node does not "
            + $"know which node it voted for. {Advice}");

    public static StorageDamagedException Header(string file, long firstIndex) =>
        new($"{file} is corrupted at offset 0: its header cannot be read, or rebuilt from the previous segment, so the entries from index {firstIndex} onward "
            + $"cannot be verified. {Advice}");

    public static StorageDamagedException Entry(string file, long offset, long expected, long found) =>
        new($"{file} contains entry {found} at offset {offset}, where entry {expected} was expected. {Advice}");

    public static StorageDamagedException Gone(HardState voted) =>
        new($"All log segments are missing, although {HardStateFile.Name} shows that this node had a log ({voted}). {Advice}");

    /// <summary>
    /// Reports that the log is gone, and that the hard-state file has no record of it either. If the node began a new log under the directory's old identity,
    /// its peers would still count it as the same member, although it has forgotten its votes and acknowledged entries (Z8).
    /// </summary>
    public static StorageDamagedException GoneWithCopy() =>
        new($"All log segments are missing, and {HardStateFile.Name} has no record of a log, although the data directory contained one at an earlier startup. "
            + $"{Advice}");

    /// <summary>Reports that the copy of the term and vote is gone. Nothing else shows how far the log reached, or that the node has not voted since.</summary>
    public static StorageDamagedException CopyGone() =>
        new($"The file {HardStateFile.Name} is missing or truncated, although the data directory contains a log. Without this file, the node cannot determine "
            + $"where the log ended, or in which term it last voted. {Advice}");

    /// <summary>Reports conflicting votes, which show that the log and the copy cannot both be this node's.</summary>
    public static StorageDamagedException TwoVotes(HardState log, HardState copy) =>
        new($"The vote in the log ({log}) conflicts with the vote in {HardStateFile.Name} ({copy}). A node votes only once per term, so one of them comes from "
            + $"another node or another point in time. {Advice}");

    /// <summary>Reports that the log belongs to another directory.</summary>
    public static ForeignStorageException Foreign(string file, NodeIdentity found, NodeIdentity owner) =>
        new($"{file} belongs to the data directory with ID {found}, but this directory has ID {owner}. The log has not been changed. Files from two data "
            + $"directories have been mixed: restore the matching files if you can. {ResetAdvice.Text}");

    public static StorageDamagedException Misplaced(string file, long sequence) =>
        new($"{file} does not match its header, which identifies it as {SegmentName.Of(sequence)}. {Advice}");

    public static StorageDamagedException Chain(string file, long firstIndex) =>
        new($"{file} does not continue the previous segment, which ends before index {firstIndex}. One of the two segments comes from another log or another "
            + $"point in time. {Advice}");

    public static StorageDamagedException Missing(string file, long first, long found) =>
        new($"{file} is missing: the log needs the segments from {first} onward, but the first segment found is {found}. {Advice}");

    /// <summary>Reports a corrupted snapshot. No action is needed, because an older snapshot takes its place, or the node recovers.</summary>
    public static StorageDamagedException Snapshot(string file, long offset, long lastIndex) =>
        new($"{file} is corrupted at offset {offset}: the snapshot up to entry {lastIndex} cannot be read");

    /// <summary>Reports corruption in the newest snapshot that is found while the node runs. A newer snapshot is about to be written.</summary>
    public static StorageDamagedException NewestSnapshot(string file, long offset, long lastIndex) =>
        new($"{file} is corrupted at offset {offset}: the newest snapshot, up to entry {lastIndex}, differs from what was written. A new snapshot will be "
            + "written immediately");

    /// <summary>Reports corruption in an older snapshot that is found while the node runs.</summary>
    public static StorageDamagedException OlderSnapshot(string file, long offset, long lastIndex) =>
        new($"{file} is corrupted at offset {offset}: this snapshot, up to entry {lastIndex}, has already been superseded by a newer one, and has been set "
            + "aside");

    private static string Range(long first, long last) => last > first ? $"entries {first} to {last}" : $"the data after index {first - 1}";
}
