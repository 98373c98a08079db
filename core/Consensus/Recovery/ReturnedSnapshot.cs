using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>The rules for a snapshot that could not be read at an earlier startup, and that an operator may have restored or repaired since (Y4).</summary>
internal static class ReturnedSnapshot
{
    private const int BatchBytes = 1 << 20;

    /// <summary>
    /// Whether a snapshot that was set aside is better than what the node has. Positions are ordered by term first, so a snapshot from before an accepted loss
    /// is older than anything that the node has received since, even if its index is higher.
    /// </summary>
    /// <param name="aside">The last position of the snapshot that was set aside.</param>
    /// <param name="usable">The last position of the newest snapshot in use, or the origin if there is none.</param>
    /// <param name="requiredSnapshotIndex">The log needs a snapshot up to this index.</param>
    /// <param name="entries">The entries of the log.</param>
    /// <param name="found">The result of opening the log's storage.</param>
    public static bool IsWanted(LogPosition aside, LogPosition usable, long requiredSnapshotIndex, List<Entry> entries, in LogRecovery found)
    {
        if (aside <= usable || aside.Index <= usable.Index || aside.Index < requiredSnapshotIndex) return false;
        if (found.Recovery == RecoveryReason.Damaged && (entries.Count == 0 || aside > entries[^1].Position)) return true;
        return requiredSnapshotIndex > usable.Index && (entries.Count == 0 ? aside.Index == requiredSnapshotIndex : Continues(entries, aside));
    }

    /// <summary>
    /// Writes back the entries that an earlier startup truncated from the log because their snapshot was lost. The recovery ends if the log was intact at that
    /// truncation and has not changed since, because the node then has everything that it has acknowledged. The term and the vote are never changed.
    /// </summary>
    /// <param name="log">The log's storage, which must be open.</param>
    /// <param name="snapshot">The last position of the snapshot that this startup has loaded.</param>
    /// <param name="entries">The entries of the log. The restored entries are appended to this list.</param>
    /// <param name="found">The result of opening the log's storage.</param>
    /// <param name="isTakenBack">
    /// Whether the snapshot is still set aside, in which case an interrupted startup may already have written some of the entries.
    /// </param>
    /// <returns>The result that opening the storage would have now.</returns>
    public static LogRecovery Rejoin(ILogStorage log, LogPosition snapshot, List<Entry> entries, LogRecovery found, bool isTakenBack)
    {
        if (found.Recovery != RecoveryReason.Damaged || found.MayBeFilled || snapshot.Index < Math.Max(1, found.DroppedBefore - 1)) return found;
        if (entries.Count > 0 && !(isTakenBack && Continues(entries, snapshot))) return found;
        LogPosition last = entries.Count > 0 ? entries[^1].Position : snapshot;
        IReadOnlyList<Entry>? piece = found.Pieces?.MaxBy(static piece => piece[^1].Position);
        if (piece is not null && !Continues(piece, last)) return found;
        Queue<Entry> remaining = new((piece ?? []).Where(entry => entry.Index > last.Index));
        bool isComplete = found.CompleteThroughBeforeTruncation == last.Index + remaining.Count;
        try
        {
            while (remaining.Count > 0)
            {
                PersistBatch part = NextBatch(remaining);
                log.Write(part);
                entries.AddRange(part.Entries);
                found = found with { LastPosition = entries[^1].Position, DroppedBefore = entries[0].Index };
            }

            // In an empty log, only the truncation record says which snapshot the log depends on.
            if (isComplete && entries.Count == 0) log.Write(new PersistBatch { TruncateFrom = 1, RestartsAfter = snapshot.Index });
            if (isComplete) log.Write(new PersistBatch { Recovery = RecoveryReason.None });
        }
        catch (DiskFullException)
        {
            // The node continues to recover, and the entries stay readable where they are.
            isComplete = false;
        }

        if (isComplete || entries.Count > 0) log.Sync();
        return isComplete ? found with { Recovery = RecoveryReason.None, Pieces = null } : found;
    }

    private static PersistBatch NextBatch(Queue<Entry> entries)
    {
        var part = new PersistBatch();
        for (long bytes = 0; bytes < BatchBytes && entries.TryDequeue(out Entry entry); bytes += entry.Size) part.Add(entry);
        return part;
    }

    private static bool Continues(IReadOnlyList<Entry> entries, LogPosition last)
    {
        long at = last.Index - entries[0].Index;
        return at == -1 ? entries[0].Term >= last.Term : at >= 0 && at < entries.Count && entries[(int)at].Position == last;
    }
}
