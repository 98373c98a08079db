using DEngine.Protocol.Archive;

namespace DEngine.Storage.Archive;

/// <summary>
/// The contents of an archive as one listing shows them, based only on the file names. Files with other names are ignored. An archive holds full backups
/// and runs, which are files of consecutive log entries. A span is a range of indexes that a backup and an unbroken chain of runs can restore.
/// </summary>
internal sealed class ArchiveCatalog
{
    private const int ListingsMax = 4;

    private ArchiveCatalog(List<ArchiveFile> files)
    {
        Files = files;
        Spans = [.. files.GroupBy(static file => file.History).SelectMany(SpansOf).OrderBy(static span => span.First.DateMs)];
    }

    /// <summary>The files, ordered by lineage and then by first index.</summary>
    public IReadOnlyList<ArchiveFile> Files { get; }

    /// <summary>The spans that can be restored, ordered by their start date.</summary>
    public IReadOnlyList<ArchiveSpan> Spans { get; }

    /// <summary>
    /// Lists the archive. A listing takes time, and may miss both a merged file and the runs that it replaces, so entries count as lost only if the next
    /// listing lacks them too.
    /// </summary>
    public static ArchiveCatalog Read(IArchive archive, string prefix = "")
    {
        ArchiveHole[] before = [];
        for (int listings = 1; ; listings++)
        {
            ArchiveCatalog catalog = ReadOnce(archive, prefix);
            ArchiveHole[] lost = [.. catalog.Spans.Select(catalog.HoleAfter).OfType<ArchiveHole>().Where(static hole => !hole.IsRecorded)];
            if (listings == ListingsMax || !lost.Except(before).Any()) return catalog;
            before = lost;
        }
    }

    /// <summary>
    /// Lists only the folder of one lineage. If that has nothing to restore, it lists the entire archive, so that an error can name the other lineages.
    /// </summary>
    /// <param name="archive">The archive, which a cluster may be writing to.</param>
    /// <param name="history">The lineage's ID or folder, or null for all lineages.</param>
    public static ArchiveCatalog ReadHistory(IArchive archive, string? history)
    {
        if (history is null || !history.All(static letter => char.IsAsciiHexDigit(letter) || letter == '-')) return Read(archive);
        ArchiveCatalog own = Read(archive, "*" + string.Concat(history.Select(char.ToLowerInvariant)));
        return own.Spans.Any(span => PointFinder.IsNamed(span.History, history)) ? own : Read(archive);
    }

    /// <summary>Returns the matching file with the latest state in any lineage, or null if there is none. It keeps no listing in memory.</summary>
    public static ArchiveFile? FindLatest(IArchive archive, Func<ArchiveFile, bool> matches, string prefix = "") =>
        archive.List(prefix).Select(static item => ArchiveFile.TryParse(item.Name)).OfType<ArchiveFile>().Where(matches)
            .MaxBy(static file => (file.Last.DateMs, file.Last.Index));

    /// <summary>Returns the entries after a span that no run contains, up to the next file of its lineage, or null if the lineage ends with the span.</summary>
    public ArchiveHole? HoleAfter(ArchiveSpan span)
    {
        long first = span.Last.Index + 1;
        ArchiveFile? next = Files.FirstOrDefault(file => file.History == span.History && file.Last.Index >= first);
        return next?.Kind switch
        {
            null => null,
            _ when span.Fulls[^1].IsMonthly => new ArchiveHole(span.History, first, NextFullIndex() - 1, IsRecorded: true) { IsExpired = true },
            ArchiveFileKind.Gap when next.FirstIndex <= first => new ArchiveHole(span.History, first, next.Last.Index, IsRecorded: true),
            ArchiveFileKind.Full => HoleBefore(next),
            _ => new ArchiveHole(span.History, first, next.FirstIndex - 1, IsRecorded: false),
        };

        long NextFullIndex() => (Spans.FirstOrDefault(later => later.History == span.History && later.First.Index >= first)?.First ?? next!.Last).Index;

        // A backup may be written before the runs that lead to it. Those runs count as missing only if later ones exist.
        ArchiveHole? HoleBefore(ArchiveFile full) =>
            Files.Any(file => file.History == span.History && file.Kind != ArchiveFileKind.Full && file.Last.Index >= first)
            ? new ArchiveHole(span.History, first, full.Last.Index, IsRecorded: false)
            : null;
    }

    /// <remarks>Among runs with the same first index, the longest comes first, which makes the others unnecessary.</remarks>
    private static ArchiveCatalog ReadOnce(IArchive archive, string prefix)
    {
        (List<ArchiveFile> files, HashSet<string> marks) = ([], []);
        foreach ((string name, long bytes) in archive.List(prefix))
        {
            if (ArchiveFile.TryParse(name, bytes) is { } file) files.Add(file);
            else if (name.EndsWith(ArchiveFile.MonthlyMark, StringComparison.Ordinal)) marks.Add(name);
        }

        return new(
        [
            .. files.Select(file => file.Kind == ArchiveFileKind.Full && marks.Contains(file.Name + ArchiveFile.MonthlyMark)
                ? file with { IsMonthly = true }
                : file)
                .OrderBy(static file =>
                    (file.History.Root, file.History.Branch, file.History.Number, file.FirstIndex,
                        -file.Last.Index, file.Last.Position.Term, file.Last.Digest)),
        ]);
    }

    private static IEnumerable<ArchiveSpan> SpansOf(IEnumerable<ArchiveFile> history)
    {
        Queue<ArchiveFile> fulls = new(history.Where(static file => file.Kind == ArchiveFileKind.Full));
        Queue<ArchiveFile> runs = new(history.Where(static file => file.Kind == ArchiveFileKind.Run));
        while (fulls.TryDequeue(out ArchiveFile? first))
        {
            (List<ArchiveFile> ownFulls, List<ArchiveFile> chain, long reach) = ([first], [], first.Last.Index);
            while (runs.TryPeek(out ArchiveFile? run) && run.FirstIndex <= reach + 1)
            {
                if (runs.Dequeue().Last.Index <= reach) continue;
                chain.Add(run);
                reach = run.Last.Index;
            }

            while (fulls.TryPeek(out ArchiveFile? full) && full.Last.Index <= reach) ownFulls.Add(fulls.Dequeue());
            yield return new ArchiveSpan(ownFulls, chain);
        }
    }
}

/// <summary>Consecutive points of one lineage, each of which can be restored.</summary>
/// <param name="Fulls">The full backups, oldest first. The span begins with the first of them.</param>
/// <param name="Runs">The runs that lead from the first backup to the end of the span. Each reaches further than the one before, and may overlap it.</param>
internal sealed record ArchiveSpan(IReadOnlyList<ArchiveFile> Fulls, IReadOnlyList<ArchiveFile> Runs)
{
    public ArchiveHistory History => Fulls[0].History;

    public ArchivePoint First => Fulls[0].Last;

    public ArchivePoint Last => Runs.Count > 0 ? Runs[^1].Last : First;

    public bool Contains(long index) => index >= First.Index && index <= Last.Index;

    /// <summary>Returns the backup from which the fewest entries lead to a point of the span.</summary>
    public ArchiveFile FullFor(long index) => Fulls.Last(full => full.Last.Index <= index);
}

/// <summary>Entries that the archive lacks.</summary>
/// <param name="History">The lineage from which they are missing.</param>
/// <param name="FirstIndex">The index of the first missing entry.</param>
/// <param name="LastIndex">The index of the last missing entry.</param>
/// <param name="IsRecorded">Whether the cluster has recorded that it could not archive them. Otherwise, files have been lost.</param>
internal readonly record struct ArchiveHole(ArchiveHistory History, long FirstIndex, long LastIndex, bool IsRecorded)
{
    /// <summary>Whether the entries followed a monthly backup, and were deleted because of their age.</summary>
    public bool IsExpired { get; init; }

    public override string ToString() => IsExpired ? $"The entries after the monthly backup of revision {FirstIndex - 1} have expired."
        : IsRecorded ? $"Entries {FirstIndex} to {LastIndex} were never archived, because the archive did not keep up."
        : $"Entries {FirstIndex} to {LastIndex} are missing: the file {History.Folder}/{FirstIndex:D12}-*.log does not exist.";
}
