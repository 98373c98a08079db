using DEngine.Protocol.Archive;
using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Replays the parts of an archive that a filter selects, and reports their changes and the holes between them. It blocks, and is not thread-safe.
/// </summary>
internal sealed class ChangeLog(BackupArchive archive, ArchivedChangeFilter filter, Action<ArchivedChange> onChange)
{
    private readonly long _first = Math.Max(1, filter.FromRevision ?? 1), _last = filter.ToRevision ?? long.MaxValue;
    private readonly long _sinceMs = filter.Since?.ToUnixTimeMilliseconds()
        ?? long.MinValue, _untilMs = filter.Until?.ToUnixTimeMilliseconds() ?? long.MaxValue;

    public void Read(IProgress<double>? progress, CancellationToken cancellationToken)
    {
        var catalog = ArchiveCatalog.ReadHistory(archive.Files, filter.History);
        IReadOnlyList<ArchiveSpan> spans = new PointFinder(archive.Files, catalog).SpansOf(filter.History);
        long bytes = spans.Sum(span => PartsOf(span).Sum(part => ArchiveReplay.BytesToRead(span, part.Full, part.LastIndex)));
        Action<long> onRead = BackupArchive.Meter(bytes, progress, cancellationToken);
        ArchivePoint start = spans[0].First;
        if ((filter.Since is not null || filter.FromRevision is not null) && _first <= start.Index && _sinceMs <= start.DateMs)
        {
            string text = $"The archive shows changes only after revision {start.Index} ({PointFinder.Show(start.Date)}).";
            onChange(new ArchivedChange(ArchivedChangeKind.Gap, spans[0].History.Id, _first, filter.Since ?? start.Date) { Description = text });
        }

        foreach (ArchiveSpan span in spans)
        {
            if (span != spans[0]) ReportGapBefore(span, catalog);
            foreach ((ArchiveFile full, long lastIndex) in PartsOf(span)) Replay(span, full, lastIndex, onRead);
            ReportHoleAfter(span, catalog);
        }

        foreach (IGrouping<ArchiveHistory, ArchiveFile> files in catalog.Files.GroupBy(static file => file.History))
        {
            if (filter.History is not null || spans.Any(span => span.History == files.Key)) continue;
            ArchiveFile first = files.First();
            ReportHole(ArchivedChangeKind.Gap, files.Key, (first.FirstIndex, first.DateMsMin),
                files.MaxBy(static file => file.Last.Index)!.Last, "That lineage has no full backup.");
        }
    }

    private bool Overlaps(long firstIndex, long lastIndex, long dateMsMin, long dateMsMax) =>
        lastIndex >= _first && firstIndex <= _last && dateMsMax >= _sinceMs && dateMsMin <= _untilMs;

    /// <summary>
    /// Returns each full backup that is followed by requested entries, with the index of the last such entry up to the next backup. The replay restarts at each
    /// backup, because it keeps the commands of the application's state machines in memory.
    /// </summary>
    private IEnumerable<(ArchiveFile Full, long LastIndex)> PartsOf(ArchiveSpan span)
    {
        ArchiveFile[] runs = [.. span.Runs.Where(run => Overlaps(run.FirstIndex, run.Last.Index, run.DateMsMin, run.DateMsMax))];
        if (runs.Length == 0) yield break;
        (long first, long last) = (Math.Max(_first, runs[0].FirstIndex), Math.Min(_last, runs[^1].Last.Index));
        for (int i = 0; i < span.Fulls.Count; i++)
        {
            long end = i + 1 < span.Fulls.Count ? Math.Min(last, span.Fulls[i + 1].Last.Index) : last;
            if (end >= first && end > span.Fulls[i].Last.Index) yield return (span.Fulls[i], end);
        }
    }

    private void Replay(ArchiveSpan span, ArchiveFile full, long lastIndex, Action<long> onRead)
    {
        using var scratch = new ScratchReplay(archive.Files, span, archive.ScratchDirectory, archive.Services, onRead);
        scratch.Replay.Load(full);
        var changes = new EntryChanges(scratch.Replay.Applier, scratch.Store, scratch.Machines, span.History.Id, filter.Keys, onChange);
        scratch.Replay.ApplyThrough(lastIndex, (entry, status) =>
        {
            long dateMs = scratch.Replay.Applier.DateMs;
            if (Overlaps(entry.Index, entry.Index, dateMs, dateMs)) changes.Report(entry, status);
        });
        scratch.Replay.ConfirmRestOfRun();
    }

    /// <summary>Reports the gap at the start of a lineage, if there is one. It occurs if the log has dropped the end of the previous lineage.</summary>
    private void ReportGapBefore(ArchiveSpan span, ArchiveCatalog catalog)
    {
        if (catalog.Files.First(file => file.History == span.History) is not { Kind: ArchiveFileKind.Gap } gap
            || catalog.Spans.First(other => other.History == span.History) != span)
            return;
        var hole = new ArchiveHole(span.History, gap.FirstIndex, gap.Last.Index, IsRecorded: true);
        long sinceMs = catalog.Files.FirstOrDefault(file => file.History.Root == span.History.Root && file.Last.Index == gap.FirstIndex - 1)?.Last.DateMs
            ?? gap.Last.DateMs;
        ReportHole(ArchivedChangeKind.Gap, span.History, (gap.FirstIndex, sinceMs), span.First, hole.ToString());
    }

    /// <summary>
    /// Reports the hole after a span, if there is one. The changes are unknown up to the next full backup, even if the archive has entries before it.
    /// </summary>
    private void ReportHoleAfter(ArchiveSpan span, ArchiveCatalog catalog)
    {
        ArchiveFile[] later = [.. catalog.Files.Where(file => file.History == span.History && file.Last.Index > span.Last.Index)];
        if (later.Length == 0) return;
        ArchiveFile end = Array.Find(later, static file => file.Kind == ArchiveFileKind.Full) ?? later.MaxBy(static file => file.Last.Index)!;
        ArchiveHole? hole = catalog.HoleAfter(span);
        ReportHole(
            hole is { IsRecorded: false } ? ArchivedChangeKind.Missing : ArchivedChangeKind.Gap,
            span.History, (span.Last.Index + 1, span.Last.DateMs), end.Last,
            hole?.ToString() ?? "Their entries are not in the archive yet.");
    }

    private void ReportHole(ArchivedChangeKind kind, ArchiveHistory history, (long Index, long DateMs) first, ArchivePoint last, string cause)
    {
        if (!Overlaps(first.Index, last.Index, Math.Min(first.DateMs, last.DateMs), Math.Max(first.DateMs, last.DateMs))) return;
        string text = $"The changes of revisions {first.Index} to {last.Index} in lineage {history.Id} cannot be shown. {cause}";
        onChange(new ArchivedChange(kind, history.Id, first.Index, DateTimeOffset.FromUnixTimeMilliseconds(first.DateMs)) { Description = text });
    }
}
