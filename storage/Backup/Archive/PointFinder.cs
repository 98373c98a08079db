using System.Globalization;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Archive;

namespace DEngine.Storage.Archive;

#pragma warning disable RS0030 // These dates come from the log or from a caller. No clock is read.

/// <summary>An entry of the archive after which the state can be restored.</summary>
internal readonly record struct FoundPoint(ArchiveSpan Span, long Index)
{
    public RestorePoint Exactly => new() { Revision = Index, History = Span.History.Id };

    /// <summary>Formats the point as command-line arguments.</summary>
    public override string ToString() => $"--revision {Index} --lineage {Span.History.Id}";
}

/// <summary>
/// Finds the single entry that a <see cref="RestorePoint"/> refers to, or rejects the point. A nearby point is never substituted. It searches the
/// archive's spans, which are the unbroken ranges of indexes that can be restored.
/// </summary>
internal sealed class PointFinder(IArchive archive, ArchiveCatalog catalog)
{
    private const int ChoicesShownMax = 4;

    public static string Show(DateTimeOffset date) => date.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns the spans of one lineage, or of all lineages if none is named.</summary>
    /// <exception cref="RestorePointException">There are no such spans.</exception>
    public IReadOnlyList<ArchiveSpan> SpansOf(string? history)
    {
        if (catalog.Spans.Count == 0)
        {
            throw new RestorePointException(catalog.Files.Count == 0
                ? $"No archive was found in {archive.Location}. Specify the location that backup.to is set to."
                : $"{archive.Location} has log entries, but no full backup (*.snap) to apply them to. The first full backup may still be in progress.");
        }

        ArchiveSpan[] spans = [.. catalog.Spans.Where(span => history is null || IsNamed(span.History, history))];
        return spans.Length > 0 ? spans : throw new RestorePointException(
            "The archive has no such lineage (the history of one cluster, from its creation, last restore or last accepted data loss). "
            + $"It has these lineages: {string.Join(", ", catalog.Spans.Select(static span => span.History.Id).Distinct())}.");
    }

    /// <exception cref="RestorePointException">The archive does not have the point, or has it more than once.</exception>
    /// <exception cref="InvalidDataException">A run that has to be read for its dates is corrupted.</exception>
    public FoundPoint Find(RestorePoint point)
    {
        if (point is { Revision: not null, At: not null }) throw new ArgumentException("Set either Revision or At, not both.", nameof(point));
        IReadOnlyList<ArchiveSpan> spans = SpansOf(point.History);
        if (point.History is null) RejectSeveralClusters();
        FoundPoint found = point.Revision is { } revision ? FindRevision(spans, revision)
            : point.At is { } at ? FindDate(spans, at) : FindLast(spans, point.History is not null);
        if (point.History is null) RejectOverlap(found);
        return found;
    }

    public static bool IsNamed(ArchiveHistory history, string name) =>
        name.Equals(history.Id, StringComparison.OrdinalIgnoreCase) || name.Equals(history.Folder, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Throws if the archive contains several clusters. The files do not show which one is meant, because a cluster that has written nothing for a long time
    /// may be idle rather than replaced.
    /// </summary>
    private void RejectSeveralClusters()
    {
        // All clusters that were migrated from release 0.1.0-preview have the same root.
        if (catalog.Files.Select(static file => (file.History.Root, file.History.Root == Applier.MigratedBranch ? file.History.Number : 0))
            .Distinct().Count() == 1) return;
        IEnumerable<string> choices = catalog.Spans.GroupBy(static span => span.History)
            .Select(static history => (history.Key.Id, history.Max(static span => span.Last.DateMs)))
            .OrderByDescending(static history => history.Item2).Take(ChoicesShownMax)
            .Select(static history => $"--lineage {history.Id} (last written at {Show(DateTimeOffset.FromUnixTimeMilliseconds(history.Item2))})");
        throw new RestorePointException(
            "The archive contains several clusters, because a restore created a new cluster or because clusters share the location. "
            + $"Choose one: {string.Join(", or ", choices)}. "
            + "'dengine backup list' shows all lineages (each is the history of one cluster, from its creation, last restore or last accepted data loss).");
    }

    private void RejectOverlap(FoundPoint found)
    {
        if (LineageOverlap.In(catalog) is not { } overlap) return;

        // Points from before the overlap are unambiguous. The date of the first file that reaches the point is an upper bound for the point's date.
        if (found.Span.Fulls.Concat(found.Span.Runs).Where(file => file.Last.Index >= found.Index).Min(static file => file.Last.DateMs) < overlap.SinceMs)
            return;
        IEnumerable<string> choices = overlap.Histories.Take(ChoicesShownMax)
            .Select(static history => $"--lineage {history.History.Id} (last written at {Show(DateTimeOffset.FromUnixTimeMilliseconds(history.LastMs))})");
        throw new RestorePointException(
            "Two lineages (separate histories) of the cluster were written to the archive concurrently, "
            + $"starting at {Show(DateTimeOffset.FromUnixTimeMilliseconds(overlap.SinceMs))}. This can "
            + $"happen when a copy of a data directory runs with the same backup.to. Choose one: {string.Join(", or ", choices)}. "
            + "'dengine backup log --lineage ID' shows the changes in each.");
    }

    private FoundPoint FindLast(IReadOnlyList<ArchiveSpan> spans, bool isHistoryNamed)
    {
        ArchiveSpan[] lasts = [.. spans.GroupBy(static span => span.History).Select(static history => history.MaxBy(static span => span.Last.Index)!)];
        ArchiveSpan last = lasts.MaxBy(static span => (span.Last.Position.Term, span.Last.DateMs))!;

        // A wrong clock makes the date step back, and a stale copy of a disk makes the term step back. If date and term disagree, only the operator knows which
        // of these happened.
        FoundPoint found = SingleOrThrow(
            [.. lasts.Where(span => span == last
                || ((span.History.Root, span.History.Branch) == (last.History.Root, last.History.Branch) && span.Last.DateMs > last.Last.DateMs))
                .Select(static span => new FoundPoint(span, span.Last.Index))],
            "One lineage of the cluster has the highest term, but another has the latest timestamp");

        // An operator who asks for the last state must learn that the cluster had a later one.
        ArchiveFile newest = catalog.Files.Where(file => !isHistoryNamed || file.History == last.History).MaxBy(static file => file.Last.DateMs)!;
        string? lack = catalog.HoleAfter(last)?.ToString()
            ?? (newest.History != last.History && newest.Last.DateMs > last.Last.DateMs ? $"The later lineage {newest.History.Id} has no full backup." : null);
        return lack is null ? found : throw new RestorePointException(
            $"The archive cannot restore the cluster's latest state. {lack} The nearest restore point is at {Show(last.Last.Date)}: {found}", found.Exactly);
    }

    private static FoundPoint SingleOrThrow(List<FoundPoint> found, string ambiguity) => found is [var only] ? only : throw new RestorePointException(
        $"{ambiguity}. Choose one: {string.Join(", or ", found.Take(ChoicesShownMax))}{(found.Count > ChoicesShownMax ? ", or another" : "")}. "
            + "'dengine backup list' shows the lineages.");

    private FoundPoint FindRevision(IReadOnlyList<ArchiveSpan> spans, long revision)
    {
        List<FoundPoint> found = [.. spans.Where(span => span.Contains(revision)).Select(span => new FoundPoint(span, revision))];
        return found.Count > 0
            ? SingleOrThrow(found, $"Revision {revision} exists in several lineages")
            : throw PointNotFoundError(spans, $"revision {revision}", revision, static point => point.Index);
    }

    /// <summary>
    /// Finds the state at a time, which is the state after an entry that is not later than that time and whose next entry is later. Nothing is known about the
    /// time after a span's last entry.
    /// </summary>
    private FoundPoint FindDate(IReadOnlyList<ArchiveSpan> spans, DateTimeOffset at)
    {
        long atMs = at.ToUnixTimeMilliseconds();
        List<FoundPoint> found = [];
        foreach (IGrouping<ArchiveHistory, ArchiveSpan> history in spans.GroupBy(static span => span.History))
        {
            // The date may jump over the requested time because the clock was adjusted, or because the cluster had no leader. The state before such a jump
            // is accepted only if the date never passed through that time normally, and has not since moved back before it.
            (FoundPoint Point, bool IsStep)[] crossings = [.. history.SelectMany(span => CrossingsOf(span, atMs)).Distinct()];
            bool countsSteps = Array.TrueForAll(crossings, static crossing => crossing.IsStep)
                && history.MaxBy(static span => span.Last.Index)!.Last.DateMs > atMs;
            found.AddRange(crossings.Where(crossing => countsSteps || !crossing.IsStep).Select(static crossing => crossing.Point));
        }

        if (found.Count == 0) throw PointNotFoundError(spans, $"the state at {Show(at)}", atMs, static point => point.DateMs);
        bool isOneHistory = found.TrueForAll(point => point.Span.History == found[0].Span.History);
        return SingleOrThrow(found, isOneHistory
            ? $"The cluster's clock moved backward, so it passed {Show(at)} more than once"
            : $"The time {Show(at)} exists in several lineages");
    }

    private IEnumerable<(FoundPoint Point, bool IsStep)> CrossingsOf(ArchiveSpan span, long atMs)
    {
        foreach (ArchiveFile file in span.Runs.Where(file => file.DateMsMin <= atMs && atMs < file.DateMsMax))
        {
            ArchiveRun run = new RunReader(archive).Read(file);
            for (ArchivePoint point = run.Previous, next; point.Index < file.Last.Index; point = next)
            {
                next = ArchiveRun.After(point, run.Entries[point.Index + 1]);
                if (point.DateMs <= atMs && atMs < next.DateMs && span.Contains(point.Index))
                    yield return (new FoundPoint(span, point.Index), atMs - point.DateMs >= (next.Time - point.Time).TotalMilliseconds);
            }
        }
    }

    private RestorePointException PointNotFoundError(IReadOnlyList<ArchiveSpan> spans, string what, long wanted, Func<ArchivePoint, long> measure)
    {
        (ArchiveSpan span, ArchivePoint point) = spans.SelectMany(static span => new[] { (span, span.First), (span, span.Last) })
            .MinBy(end => Int128.Abs((Int128)measure(end.Item2) - wanted));
        ArchiveSpan? before = spans.Where(other => other.History == span.History && measure(other.Last) <= wanted).MaxBy(static other => other.Last.Index);
        string cause = before is null ? "The archive begins later." : catalog.HoleAfter(before)?.ToString() ?? "The archive ends before that.";
        var nearest = new FoundPoint(span, point.Index);
        return new RestorePointException(
            $"The archive cannot restore {what}. {cause} The nearest restore point is at {Show(point.Date)}: {nearest}", nearest.Exactly);
    }
}
