using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;

namespace DEngine.Storage.Tests.Archive;

/// <summary>
/// Tests how a backup archive merges its runs. A run is a file of consecutive log entries, and merging combines small runs into a larger one
/// of a higher tier. The archive receives one write per second, and one run every five seconds.
/// </summary>
[Trait("Size", "Medium")]
public sealed class MergeTests : IDisposable
{
    private const long StartMs = 1_800_000_000_000;
    private const int RunEntries = 5;
    private static readonly ArchiveHistory Own = new(1, 1, 1);
    private static readonly ArchiveOptions Options = new();

    private readonly Place _archive = new();
    private readonly MergePlanner _planner = new(Options);
    private ArchivePoint _tip = new(new LogPosition(1, 1), TimeSpan.FromSeconds(1), StartMs + 1000, 7);

    public MergeTests() => _archive.Files[ArchiveFile.Full(Own, _tip).Name] = [];

    private ArchiveSpan Span => Assert.Single(ArchiveCatalog.Read(_archive).Spans);

    public void Dispose() => _archive.Dispose();

    [Fact]
    public void One_day_never_needs_more_than_60_files_and_keeps_every_entry_and_time()
    {
        int filesMax = 0;
        for (int run = 0; run < 86_400 / RunEntries; run++)
        {
            Write(runs: 1);
            filesMax = Math.Max(filesMax, _archive.Files.Count);
        }

        Assert.InRange(filesMax, 1, 60);
        Assert.InRange(_archive.Files.Values.Sum(static bytes => bytes.Length), 1, 86_400 * PayloadOf(86_400).Length / 4);
        AssertEveryEntry(Span);
        var finder = new PointFinder(_archive, ArchiveCatalog.Read(_archive));
        Assert.Equal(12_345, finder.Find(new RestorePoint { At = DateTimeOffset.FromUnixTimeMilliseconds(StartMs + 12_345_500) }).Index);
    }

    [Fact]
    public void A_reader_finds_the_entries_of_files_that_were_merged_after_its_listing()
    {
        Write(runs: 20);
        ArchiveSpan listed = Span;
        Write(runs: 300);
        Assert.DoesNotContain(listed.Runs, run => _archive.Files.ContainsKey(run.Name));
        AssertEveryEntry(listed);
    }

    [Fact]
    public void A_listing_that_has_missed_a_merged_file_and_its_runs_is_repeated()
    {
        Write(runs: 30);
        _archive.UnlistedOnce = Span.Runs[0].Name;
        Assert.Equal(_tip, Span.Last);
    }

    /// <summary>A new leader does not know how far its predecessor has archived, so its first run can overlap the previous one.</summary>
    [Fact]
    public void A_merge_keeps_a_run_that_begins_within_the_merged_file_and_ends_after_it()
    {
        var planner = new MergePlanner(Options with { FilesPerMerge = 2 });
        LoggedRun[] runs = [RunOf(1, 5), RunOf(6, 10), RunOf(8, 15), RunOf(16, 20)];
        planner.OnListed(runs, tipIndex: 20);

        ArchiveJob.Merge? merge = planner.Plan(Own, TimeSpan.Zero);
        Assert.Equal(runs[..2], merge?.Sources);
        Assert.Equal(runs[..2], merge?.Replaced);

        LoggedRun RunOf(long first, long last) => new(first, _tip with { Position = new LogPosition(1, last) }, StartMs, StartMs, Tier: 0, Bytes: 100);
    }

    [Theory]
    [InlineData(Fault.NoReading, 0)]
    [InlineData(Fault.NoDeleting, 1)]
    [InlineData(Fault.ChangesMergedFiles, 0)]
    public void A_failed_merge_keeps_every_run_and_merging_catches_up_afterwards(Fault fault, int mergedFiles)
    {
        _archive.Fault = fault;
        Write(runs: 400);
        _archive.Fault = Fault.None;
        IReadOnlyList<ArchiveFile> files = ArchiveCatalog.Read(_archive).Files;
        Assert.Equal(
            (400, mergedFiles), (files.Count(static file => file is { Kind: ArchiveFileKind.Run, Tier: 0 }), files.Count(static file => file.Tier > 0)));
        AssertEveryEntry(Span);

        var survey = new ArchiveJob.Survey(Own.Root, new ArchiveTip(Own, _tip), _tip, Options.Period);
        ArchiveWork.Do(_archive, survey);
        _planner.OnListed(survey.Histories[0].RunsSinceFull, _tip.Index);
        Write(runs: (int)(Options.MergePause / Options.RunInterval) + 1);
        Assert.InRange(_archive.Files.Count, 1, 40);
        AssertEveryEntry(Span);
    }

    [Fact]
    public void A_run_that_cannot_be_read_is_left_alone_and_later_ones_are_merged()
    {
        Write(runs: 3);
        string unreadable = Span.Runs[1].Name;
        _archive.Files[unreadable][^1] ^= 1;
        Write(runs: 400);
        Assert.Contains(unreadable, _archive.Files.Keys);
        Assert.InRange(Span.Runs.Count, 1, 60);
    }

    [Fact]
    public void A_week_of_files_needs_few_listing_calls_per_day_whether_merged_or_not()
    {
        Assert.InRange(CallsADay(files: 7 * 60), 1, 50);
        Assert.InRange(CallsADay(files: 8 * 17_280), 1, 500);

        // In addition to the scheduled listings, the daily full backup causes one listing, and the deletion another.
        static double CallsADay(int files) => ((TimeSpan.FromDays(1) / Options.SurveyIntervalAfter(histories: 1, files)) + 2) * (2 + (files / 1000));
    }

    private static byte[] PayloadOf(long index) => System.Text.Encoding.ASCII.GetBytes($"a put of the key orders/{index % 100} with the value {index}");

    private void AssertEveryEntry(ArchiveSpan span)
    {
        var reader = new RunReader(_archive);
        foreach (ArchiveFile file in span.Runs)
        {
            ArchiveRun run = reader.Read(file);
            for (long index = file.FirstIndex; index <= file.Last.Index; index++) Assert.True(run.Entries[index].Payload.Span.SequenceEqual(PayloadOf(index)));
        }
    }

    private void Write(int runs)
    {
        for (; runs > 0; runs--)
        {
            List<Entry> entries = [.. Enumerable.Range((int)_tip.Index + 1, RunEntries)
                .Select(static index =>
                    new Entry(new LogPosition(1, index), EntryKind.Command, PayloadOf(index), new(TimeSpan.FromSeconds(index), FeatureLevel.Fifth)))];
            var run = new ArchiveJob.Run(Own, _tip, entries, digest: 7);
            ArchiveWork.Do(_archive, run);
            _tip = run.Last;
            _planner.Add(run.Written);
            while (_planner.Plan(Own, _tip.Time) is { } merge)
            {
                merge.Failure = Record.Exception(() => ArchiveWork.Do(_archive, merge))?.Message;
                _planner.OnDone(merge, _tip.Time);
            }
        }
    }

    public enum Fault
    {
        None,
        NoReading,
        NoDeleting,
        ChangesMergedFiles,
    }

    private sealed class Place : IArchive
    {
        public Dictionary<string, byte[]> Files { get; } = [];

        public Fault Fault { get; set; }

        public string? UnlistedOnce { get; set; }

        public string Location => "the archive";

        public IEnumerable<ArchiveItem> List(string prefix)
        {
            (string? unlisted, UnlistedOnce) = (UnlistedOnce, null);
            return [.. Files.Where(file => file.Key != unlisted).Select(static file => new ArchiveItem(file.Key, file.Value.Length))];
        }

        public Stream Open(string name) => Fault == Fault.NoReading ? throw new IOException("Access denied.")
            : new MemoryStream(Files.GetValueOrDefault(name) ?? throw new FileNotFoundException(name));

        public IArchiveUpload Create(string name) => new Upload(this, name);

        public void Delete(IReadOnlyList<string> names)
        {
            if (Fault == Fault.NoDeleting) throw new IOException("Access denied.");
            foreach (string name in names) Files.Remove(name);
        }

        public void Dispose() => Files.Clear();
    }

    private sealed class Upload(Place place, string name) : IArchiveUpload
    {
        private readonly List<byte> _bytes = [];

        public void Write(ReadOnlyMemory<byte> bytes) => _bytes.AddRange(bytes.Span);

        public void Complete()
        {
            if (place.Fault == Fault.ChangesMergedFiles && ArchiveFile.TryParse(name)!.Tier > 0) _bytes[_bytes.Count / 2] ^= 1;
            place.Files[name] = [.. _bytes];
        }

        public void Dispose() => _bytes.Clear();
    }
}
