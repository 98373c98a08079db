using DEngine.Protocol.Archive;

namespace DEngine.Storage.Archive;

/// <summary>
/// Lineages of one cluster that were written at the same time, for example from a copied disk. The files do not show which of them, or of the lineages that
/// follow, is the original.
/// </summary>
/// <param name="SinceMs">The date from which two lineages were written concurrently.</param>
/// <param name="Histories">All lineages that have files from that date or later, each with its last date, newest first.</param>
internal sealed record LineageOverlap(long SinceMs, IReadOnlyList<(ArchiveHistory History, long LastMs)> Histories)
{
    /// <returns>The overlap, or null if each lineage begins after the previous one has ended.</returns>
    public static LineageOverlap? In(ArchiveCatalog catalog)
    {
        (ArchiveHistory History, long FirstMs, long LastMs)[] periods =
        [
            .. catalog.Files.GroupBy(static file => file.History)
                .Select(static files => (files.Key, FirstMs: files.Min(static file => file.Last.DateMs), files.Max(static file => file.Last.DateMs)))
                .OrderBy(static period => period.FirstMs),
        ];
        for (int i = 1; i < periods.Length; i++)
        {
            long sinceMs = periods[i].FirstMs;
            if (sinceMs >= periods[i - 1].LastMs) continue;
            return new(
                sinceMs, [.. periods.Skip(i - 1).OrderByDescending(static period => period.LastMs).Select(static period => (period.History, period.LastMs))]);
        }

        return null;
    }
}
