using DEngine.Protocol.Archive;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Describes what the names of an archive's files show: the spans of revisions that can be restored, and the holes, which cannot. An archive consists
/// of full backups, runs (files of consecutive log entries) and gaps (files that record entries that the cluster could not archive).
/// </summary>
/// <param name="Histories">The IDs of the lineages, in the order in which they began.</param>
/// <param name="Spans">The spans that can be restored, oldest first.</param>
/// <param name="Holes">The holes, in no particular order.</param>
internal sealed record ArchiveListing(IReadOnlyList<string> Histories, IReadOnlyList<RestorableSpan> Spans, IReadOnlyList<ArchiveFinding> Holes)
{
    /// <summary>Lists an archive. This method blocks.</summary>
    /// <param name="archive">The archive. A cluster may be writing to it concurrently.</param>
    /// <param name="history">The lineage to list, or null for all.</param>
    /// <exception cref="RestorePointException">The location contains no archive, or does not contain that lineage.</exception>
    public static ArchiveListing Read(IArchive archive, string? history)
    {
        // A listing is not atomic. It may miss a file that was written in the meantime, or show an expired backup without its runs. So a missing range is
        // reported only if two listings show it.
        ArchiveListing first = ReadOnce(archive, history);
        if (!first.Holes.Any(static hole => hole.Kind == ArchiveFindingKind.Missing)) return first;
        ArchiveListing second = ReadOnce(archive, history);
        return second with { Holes = [.. second.Holes.Where(hole => hole.Kind != ArchiveFindingKind.Missing || first.Holes.Contains(hole))] };
    }

    /// <summary>Returns the files of one lineage, or of all lineages if none is specified. The lineage does not need to have a full backup.</summary>
    /// <exception cref="RestorePointException">There are no such files.</exception>
    public static ArchiveFile[] FilesOf(IArchive archive, ArchiveCatalog catalog, string? history)
    {
        ArchiveFile[] files = [.. catalog.Files.Where(file => history is null || PointFinder.IsNamed(file.History, history))];

        // PointFinder throws the appropriate error for an empty location and for an unknown lineage.
        if (files.Length == 0) _ = new PointFinder(archive, catalog).SpansOf(history);
        return files;
    }

    private static ArchiveListing ReadOnce(IArchive archive, string? history)
    {
        var catalog = ArchiveCatalog.ReadHistory(archive, history);
        ArchiveFile[] files = FilesOf(archive, catalog, history);
        ArchiveFile newest = files.MaxBy(static file => (file.Last.DateMs, file.Last.Index))!;
        IGrouping<ArchiveHistory, ArchiveFile>[] histories =
            [.. files.GroupBy(static file => file.History).OrderBy(static own => own.Min(static file => file.DateMsMin))];
        return new ArchiveListing(
            [.. histories.Select(static own => own.Key.Id).Distinct()],
            [.. catalog.Spans.Where(span => history is null || PointFinder.IsNamed(span.History, history)).Select(RestorableSpan.Of)],
            [.. histories.SelectMany(own => HolesIn([.. own.Where(static file => !file.IsMonthly)], newest).Distinct())]);
    }

    /// <remarks>The files must be those of one lineage, excluding its monthly backups, because no log is expected after those.</remarks>
    private static List<ArchiveFinding> HolesIn(ArchiveFile[] files, ArchiveFile newest)
    {
        if (files.Length == 0) return [];
        ArchiveHistory history = files[0].History;
        long[] fulls = [.. files.Where(static file => file.Kind == ArchiveFileKind.Full).Select(static file => file.Last.Index)];
        if (fulls.Length == 0) return [WithoutFull(files[0].FirstIndex, files.Max(static file => file.Last.Index))];

        // Files before the first backup expire one by one, so none of them counts as missing.
        ArchiveFile[] gaps = [.. files.Where(static file => file.Kind == ArchiveFileKind.Gap)];
        List<ArchiveFinding> holes = [.. gaps.Where(gap => gap.Last.Index <= fulls[0]).Select(gap => Hole(gap.FirstIndex, gap.Last.Index, isRecorded: true))];
        if (holes is [.., var early] && early.LastRevision + 1 < fulls[0]) holes.Add(WithoutFull(early.LastRevision + 1, fulls[0] - 1));
        long reach = fulls[0];
        foreach ((ArchiveFile firstRun, long last) in ChainsOf(files))
        {
            long first = firstRun.FirstIndex;
            AddHoles(reach + 1, first - 1);
            reach = Math.Max(reach, last);

            // The run that contains the oldest backup's index usually begins before that backup.
            long restorable = fulls.FirstOrDefault(full => full >= first - 1 && full <= last, last + 1);
            if (restorable > first && (restorable != fulls[0] || firstRun.Last.Index < restorable)) holes.Add(WithoutFull(first, restorable - 1));
        }

        // A backup may be written before the runs that lead up to it, so only a recorded gap proves that there are entries after the last run.
        AddHoles(reach + 1, gaps.Select(static gap => gap.Last.Index).DefaultIfEmpty().Max());
        return holes;

        void AddHoles(long first, long last)
        {
            foreach (ArchiveFile gap in gaps)
            {
                if (first > last || gap.FirstIndex > last || gap.Last.Index < first) continue;
                if (gap.FirstIndex > first) holes.Add(Hole(first, gap.FirstIndex - 1, isRecorded: false));
                holes.Add(Hole(Math.Max(first, gap.FirstIndex), Math.Min(last, gap.Last.Index), isRecorded: true));
                first = gap.Last.Index + 1;
            }

            if (first <= last) holes.Add(Hole(first, last, isRecorded: false));
        }

        ArchiveFinding Hole(long first, long last, bool isRecorded) =>
            new(isRecorded ? ArchiveFindingKind.Gap : ArchiveFindingKind.Missing, history.Id,
                first, last, new ArchiveHole(history, first, last, isRecorded).ToString());

        ArchiveFinding WithoutFull(long first, long last)
        {
            bool isNewest = history == newest.History && last >= newest.Last.Index;
            string message = $"Entries {first} to {last} cannot be restored, because no full backup ({history.Folder}/*.snap) precedes them."
                + (isNewest ? " They are the newest entries. If the cluster is not writing that backup now, check the leader's log." : "");
            return new ArchiveFinding(ArchiveFindingKind.NoFullBackup, history.Id, first, last, message) { IsFailure = isNewest };
        }
    }

    /// <summary>Returns each sequence of runs that follow each other without a hole, as its first run and its last index.</summary>
    private static List<(ArchiveFile FirstRun, long LastIndex)> ChainsOf(ArchiveFile[] files)
    {
        List<(ArchiveFile FirstRun, long LastIndex)> chains = [];
        foreach (ArchiveFile run in files.Where(static file => file.Kind == ArchiveFileKind.Run))
        {
            if (chains is [.., var last] && run.FirstIndex <= last.LastIndex + 1) chains[^1] = (last.FirstRun, Math.Max(last.LastIndex, run.Last.Index));
            else chains.Add((run, run.Last.Index));
        }

        return chains;
    }
}
