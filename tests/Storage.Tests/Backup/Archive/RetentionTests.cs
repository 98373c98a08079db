using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;

namespace DEngine.Storage.Tests.Archive;

/// <summary>
/// Tests which files retention deletes from randomly generated backup archives, in which entry N is written in hour N. An archive holds full
/// backups and runs, which are files of consecutive log entries. A point is a log index that can be restored.
/// </summary>
public sealed class RetentionTests
{
    private const long StartMs = 1_800_000_000_000;
    private static readonly ArchiveHistory Older = new(1, 1, 1), Own = new(1, 2, 2);

    [Fact]
    public void Every_point_in_the_retention_period_and_the_last_point_are_kept_even_if_the_deletion_is_interrupted()
    {
        int deleted = 0;
        for (int seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            int middle = random.Next(1, 50), now = 100 + random.Next(40), period = random.Next(1, 120);
            List<string> names = [.. Write(Older, 1, middle, random), .. Write(Own, middle, 100, random)];
            HashSet<(ArchiveHistory History, long Index)> before = PointsOf(names);
            List<string> expired = FindExpired(names, At(now), TimeSpan.FromHours(period));
            var needed = before.Where(point => point.Index >= now - period)
                .Append(before.Where(point => point.History == Own).MaxBy(point => point.Index)).ToHashSet();

            Assert.Subset(PointsOf(names.Except(expired.Take(random.Next(expired.Count)))), needed);
            Assert.Subset(PointsOf(names.Except(expired)), needed);

            // Each lineage keeps at most one full backup from before the retention period.
            Assert.True(names.Except(expired).Select(name => ArchiveFile.TryParse(name)!)
                .Where(file => file.Kind == ArchiveFileKind.Full && file.Last.Index < now - period)
                .GroupBy(file => file.History).All(history => history.Count() <= 1), $"seed {seed}");
            deleted += expired.Count;
        }

        Assert.True(deleted > 5000);
    }

    [Fact]
    public void The_backup_of_an_idle_cluster_is_kept_while_a_new_backup_is_ahead_of_its_runs()
    {
        List<string> names = [ArchiveFile.Full(Own, At(1)).Name, ArchiveFile.Full(Own, At(1000)).Name];
        Assert.Empty(FindExpired(names, At(1001), TimeSpan.FromDays(1)));
    }

    [Fact]
    public void The_first_backup_of_each_recent_month_is_kept_without_its_log_and_the_leader_continues_from_the_newest()
    {
        const int Day = 24;
        var archive = new Listing([]);
        for (int day = 1; day <= 200; day++)
        {
            archive.Create(ArchiveFile.Full(Own, At(day * Day)).Name).Dispose();
            archive.Create(new ArchiveFile(Own, ArchiveFileKind.Run, ((day - 1) * Day) + 1,
                At(day * Day), At((day - 1) * Day).DateMs, At(day * Day).DateMs).Name).Dispose();
            if (Survey(day * Day).Expired is { } prune) ArchiveWork.Do(archive, prune);
        }

        // The 200 days end on 3 August 2027, so that month's first backup still has its log.
        var catalog = ArchiveCatalog.Read(archive);
        Assert.Equal(["5-1", "6-1", "7-1", "7-26"], catalog.Spans.Select(span => $"{span.First.Date.Month}-{span.First.Date.Day}"));
        Assert.All(catalog.Spans.SkipLast(1), span => Assert.True(span.Runs.Count == 0 && catalog.HoleAfter(span) is { IsExpired: true }));

        ArchiveWork.Do(archive, Survey(1000 * Day).Expired!);
        Assert.Equal((null, At(200 * Day)), (Survey(1000 * Day).Expired, Survey(1000 * Day).Histories[0].Tip.Point));

        // A leader without the monthly retention setting deletes none of the monthly backups.
        Assert.Null(Survey(1000 * Day, months: 0).Expired);

        ArchiveJob.Survey Survey(int hour, int months = 4)
        {
            var survey = new ArchiveJob.Survey(Own.Root, new ArchiveTip(Own, At(hour)), At(hour), TimeSpan.FromDays(7))
            {
                Monthly = new MonthlyRetention(months),
            };
            ArchiveWork.Do(archive, survey);
            return survey;
        }
    }

    [Fact]
    public void A_clock_that_jumps_ahead_deletes_nothing()
    {
        List<string> names = Write(Own, 1, 100, new Random(1));
        Assert.Empty(FindExpired(names, At(100) with { DateMs = At(100_000).DateMs }, TimeSpan.FromDays(7)));
    }

    [Fact]
    public void Older_lineages_are_kept_until_the_current_one_has_a_full_backup()
    {
        List<string> names =
        [
            .. Write(Older, 1, 50, new Random(1)), .. Write(Own, 50, 100, new Random(2)).Where(name => !name.EndsWith(".snap", StringComparison.Ordinal)),
        ];
        Assert.Empty(FindExpired(names, At(1000), TimeSpan.FromDays(1)));
    }

    [Fact]
    public void Another_lineage_of_the_same_log_is_kept_until_the_current_one_reaches_as_far()
    {
        string other = ArchiveFile.Full(Own with { Number = 3 }, At(50)).Name, early = ArchiveFile.Full(Own, At(10)).Name;
        Assert.Empty(FindExpired([early, other], At(1000), TimeSpan.FromDays(1)));
        Assert.Contains(other, FindExpired([early, ArchiveFile.Full(Own, At(60)).Name, other], At(1000), TimeSpan.FromDays(1)));
    }

    [Fact]
    public void An_unfinished_upload_is_deleted_once_a_later_backup_is_complete_and_unrelated_files_are_kept()
    {
        string[] partial = [.. new[] { 5, 20 }.Select(index => $"{ArchiveFile.Full(Own, At(index)).Name}{ArchiveFile.PartialMark}x")];
        List<string> names = [ArchiveFile.Full(Own, At(10)).Name, .. partial, $"{Own.Folder}/notes.txt", $"{ArchiveFile.Full(Own, At(1)).Name}.copy"];
        Assert.Equal([partial[0]], FindExpired(names, At(1000), TimeSpan.FromDays(1)));
    }

    [Fact]
    public void A_clock_that_has_stepped_back_does_not_make_an_older_lineage_the_latest()
    {
        ArchivePoint wronglyDated = At(5) with { DateMs = At(900).DateMs }, later = At(50) with { Position = new LogPosition(2, 50) };
        ArchiveCatalog catalog = CatalogOf([ArchiveFile.Full(Own, wronglyDated).Name, ArchiveFile.Full(Own with { Number = 3 }, later).Name]);
        string rejection = Assert.Throws<RestorePointException>(() => new PointFinder(new Listing([]), catalog).Find(new RestorePoint())).Message;
        Assert.Contains("--revision 50 --lineage 00000003", rejection, StringComparison.Ordinal);
    }

    [Fact]
    public void A_clock_that_was_briefly_years_ahead_keeps_later_times_exact_and_allows_no_restore_point_beyond_the_end()
    {
        long[] dates = [At(2).DateMs, At(90_000).DateMs, At(4).DateMs, At(5).DateMs];
        List<Entry> entries = [.. dates.Select(
            (dateMs, i) => new Entry(At(i + 2).Position, EntryKind.Noop, EntryDate.Append([], dateMs), new(At(i + 2).Time, FeatureLevel.Fourth)))];
        var archive = new Listing([ArchiveFile.Full(Own, At(1)).Name]);
        ArchiveWork.Do(archive, new ArchiveJob.Run(Own, At(1), entries, digest: 7));
        var finder = new PointFinder(archive, ArchiveCatalog.Read(archive));
        Assert.Equal(4, finder.Find(new RestorePoint { At = At(4).Date.AddMinutes(30) }).Index);
        Assert.Throws<RestorePointException>(() => finder.Find(new RestorePoint { At = At(6).Date }));
    }

    /// <returns>The files in the order in which they are deleted.</returns>
    private static List<string> FindExpired(List<string> names, ArchivePoint now, TimeSpan period)
    {
        var archive = new Listing([.. names]);
        var survey = new ArchiveJob.Survey(Own.Root, new ArchiveTip(Own, now), now, period);
        ArchiveWork.Do(archive, survey);
        if (survey.Expired is { } prune) ArchiveWork.Do(archive, prune);
        return archive.Deleted;
    }

    private static ArchivePoint At(long index) => new(new LogPosition(1, index), TimeSpan.FromHours(index), StartMs + (index * 3_600_000), 7);

    private static List<string> Write(ArchiveHistory history, int first, int last, Random random)
    {
        List<string> names = [ArchiveFile.Full(history, At(first)).Name];
        for (int tip = first, next; tip < last; tip = next)
        {
            next = Math.Min(last, tip + random.Next(1, 6));
            int from = Math.Max(first, tip - random.Next(2));
            bool isGap = random.Next(12) == 0;
            names.Add((isGap
                ? ArchiveFile.Gap(history, At(tip), At(next))
                : new(history, ArchiveFileKind.Run, from + 1, At(next), At(from).DateMs, At(next).DateMs)).Name);
            if (random.Next(isGap ? 2 : 6) == 0) names.Add(ArchiveFile.Full(history, At(random.Next(tip + 1, next + 1))).Name);
        }

        return names;
    }

    /// <summary>A point can be restored if it has a backup, or if the point before it can and a run has its entry.</summary>
    private static HashSet<(ArchiveHistory History, long Index)> PointsOf(IEnumerable<string> names)
    {
        ArchiveFile[] files = [.. names.Select(name => ArchiveFile.TryParse(name)!)];
        HashSet<(ArchiveHistory, long)> points = [];
        for (long index = 1; index <= 100; index++)
        {
            foreach (ArchiveFile file in files.Where(file => file.FirstIndex <= index && index <= file.Last.Index))
                if (file.Kind == ArchiveFileKind.Full || (file.Kind == ArchiveFileKind.Run && points.Contains((file.History, index - 1))))
                    points.Add((file.History, index));
        }

        return points;
    }

    private static ArchiveCatalog CatalogOf(IEnumerable<string> names) => ArchiveCatalog.Read(new Listing([.. names]));

    private sealed class Listing(string[] names) : IArchive
    {
        private readonly Dictionary<string, MemoryStream> _files = names.Distinct().ToDictionary(name => name, _ => new MemoryStream());

        public string Location => "the archive";

        public List<string> Deleted { get; } = [];

        public IEnumerable<ArchiveItem> List(string prefix) =>
            [.. _files.Where(file => file.Key.StartsWith(prefix, StringComparison.Ordinal)).Select(file => new ArchiveItem(file.Key, file.Value.Length))];

        public Stream Open(string name) => new MemoryStream(_files[name].ToArray());

        public IArchiveUpload Create(string name) => new Upload(_files[name] = new MemoryStream());

        public void Delete(IReadOnlyList<string> names) => Deleted.AddRange(names.Where(_files.Remove));

        public void Dispose()
        {
        }
    }

    private sealed class Upload(MemoryStream file) : IArchiveUpload
    {
        public void Write(ReadOnlyMemory<byte> bytes) => file.Write(bytes.Span);

        public void Complete()
        {
        }

        public void Dispose()
        {
        }
    }
}
