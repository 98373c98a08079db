using DEngine.Core.StateMachine;
using DEngine.Protocol.Archive;

namespace DEngine.Storage.Archive;

/// <summary>Finds the files of one cluster that no point within its period needs (B4).</summary>
internal static class ArchiveRetention
{
    /// <param name="catalog">Of one cluster's files.</param>
    /// <param name="own">The history that the leader writes; null: it does not know yet, and so nothing is deleted.</param>
    /// <param name="now">The cluster's time and date.</param>
    /// <param name="period">Zero: all points are kept.</param>
    /// <returns>Backups come first, so that a deletion which is interrupted leaves no span that begins and then breaks off.</returns>
    public static List<string> FindExpired(ArchiveCatalog catalog, ArchiveHistory? own, ArchivePoint now, TimeSpan period)
    {
        // Only a history with a backup of its own can take the place of the older ones.
        if (catalog.Spans.Where(span => span.History == own).MaxBy(static span => span.Last.Index) is not { } newest) return [];
        List<string> expired = [.. catalog.Leftovers.Where(left => IsOwn(left.File) && left.File.Last.Time < newest.Fulls[^1].Last.Time).Select(static left => left.Name)];
        if (period == TimeSpan.Zero) return expired;

        // Each span that is still needed is kept from its last backup before the period on.
        List<(ArchiveFile From, long LastIndex)> kept = [.. catalog.Spans
            .Where(span => span == newest || !IsOld(EndOf(span)))
            .Select(span => (span.Fulls.LastOrDefault(full => IsOld(full.Last)) ?? span.Fulls[0], span.Last.Index))];
        expired.AddRange(catalog.Files.Where(file => IsOwn(file) && IsOld(file.Last) && !IsKept(file)).OrderBy(static file => file.Kind).Select(static file => file.Name));
        return expired;

        // A backup may be there before the runs that lead to it. Until they come, the span before it has the only state from before those entries.
        ArchivePoint EndOf(ArchiveSpan span) =>
            catalog.Spans.Where(next => next.History == span.History && next.First.Index > span.Last.Index).MinBy(static next => next.First.Index)?.First ?? span.Last;

        // All clusters that were migrated from release 0.1.0-preview have the same root.
        bool IsOwn(ArchiveFile file) => file.History == own || file.History.Root != Applier.MigratedBranch;

        // Elapsed time has to agree, so that a clock which jumps ahead deletes nothing.
        bool IsOld(ArchivePoint point) => now.DateMs - point.DateMs > period.TotalMilliseconds && now.Time - point.Time > period;

        // A gap or a run behind the newest span is the tip, from which the next leader goes on.
        bool IsKept(ArchiveFile file) => (file.History == own && file.Last.Index > newest.Last.Index) || kept.Exists(span =>
            file.History == span.From.History && file.FirstIndex <= span.LastIndex && (file == span.From || file.Last.Index > span.From.Last.Index));
    }
}
