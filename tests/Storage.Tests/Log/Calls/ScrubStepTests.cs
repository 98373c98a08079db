using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Storage.Disk;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>Tests what each step of a scrub reads, reports and requests (Y4).</summary>
public sealed class ScrubStepTests : IDisposable
{
    private static readonly string First = SegmentName.Of(1);

    private readonly LogBench _bench = new();

    [Fact]
    public void A_step_ends_after_the_record_that_reaches_its_limit()
    {
        _bench.Begin(10);
        Assert.Equal(600, _bench.Log.Scrub(600).Bytes);
        Assert.Equal(88, _bench.Log.Scrub(88).Bytes);
        Assert.Equal(176, _bench.Log.Scrub(89).Bytes);
        Assert.Equal(6 * 88, _bench.Log.Scrub(4096).Bytes);
        Assert.True(_bench.Log.Scrub(4096).EndsPass);
    }

    [Fact]
    public void Corruption_is_reported_once_and_a_drop_of_its_entries_is_requested_then_and_at_the_end_of_each_pass()
    {
        _bench.Begin(100);
        LogCorruptor.Garble(_bench.Disk, 40);
        Assert.Equal("0, damage 64, 0, 0, end 64", Pass());
        _bench.Log.DropBefore(64);
        Assert.Equal("0, 0, end 64", Pass());
        _bench.Log.DropBefore(65);
        Assert.Equal(("0, 0, end 0", "3 4"), (Pass(), _bench.Segments));
    }

    [Fact]
    public void A_corrupted_segment_whose_entries_are_not_needed_is_dropped_immediately()
    {
        _bench.Begin(10);
        _bench.Log.DropBefore(11);
        LogCorruptor.Garble(_bench.Disk, 3);
        Assert.Equal(("damage 0, 0, end 0", "2"), (Pass(), _bench.Segments));

        // Once the corrupted segment is gone, a scrub drops no more segments.
        _bench.Commit(LogBench.Entry(11, payloadBytes: 3000));
        Assert.Equal(("0, 0, end 0", "2 3"), (Pass(), _bench.Segments));
    }

    [Fact]
    public void A_corrupted_segment_with_a_gap_must_be_dropped_together_with_the_repairs_so_far()
    {
        _bench.BeginWithRepairedGap(100, lost: 3, recovery: null);
        LogCorruptor.Garble(_bench.Disk, 10);
        Assert.Equal((100, "1 2 3 4 5"), (_bench.Log.Scrub(4096).DropThrough, _bench.Segments));
    }

    [Fact]
    public void A_corrupted_segment_with_an_unrepaired_gap_waits_and_closes_no_other_segment()
    {
        _bench.BeginWithGap(100, lost: 3);
        _bench.Commit(new PersistBatch { HardState = new HardState(2, default) });
        _bench.Log.DropBefore(3);
        LogCorruptor.Garble(_bench.Disk, 10);
        var journal = new DiskJournal(_bench.Disk);
        Assert.NotEmpty(_bench.Log.Scrub(4096).Damage);
        Assert.Empty(journal.Changes);
    }

    [Fact]
    public void A_record_with_a_valid_checksum_from_another_chain_is_corruption()
    {
        using var other = new LogBench();
        other.Open();
        LogHarness.Append(other.Log, 2, 1, 3);
        _bench.Begin(3);
        _bench.Disk.Poke(First, 600, other.Disk.Peek(First).AsSpan(600, 88));
        Assert.Contains("offset 600", _bench.Log.Scrub(4096).Damage, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(570)]
    public void A_repair_is_durable_and_is_postponed_while_the_disk_is_full(int offset)
    {
        _bench.Begin(40);
        byte[] before = _bench.Disk.Peek(First);
        _bench.Disk.FlipBit(First, offset, 3);
        DiskJournal.Failing(_bench.Disk, "write", DiskFaultKind.Full);
        Assert.Equal(new ScrubStep(4096, EndsPass: false), _bench.Log.Scrub(4096));
        _bench.Disk.Faults = null;
        Pass();
        Pass();
        LogHarness.LoseEverythingUnsynced(_bench.Disk);
        Assert.Equal(before, _bench.Disk.Peek(First));
    }

    [Fact]
    public void Closed_segments_are_read_from_the_device_and_the_open_one_keeps_its_cache()
    {
        using var disk = new CachingDisk(_bench.Disk);
        using WriteAheadLog log = LogHarness.Open(disk);
        LogHarness.Append(log, 1, 1, 70);
        for (int i = 0; i < 4; i++) log.Scrub(4096);
        Assert.Equal([First, SegmentName.Of(2)], disk.Dropped);
    }

    public void Dispose() => _bench.Dispose();

    /// <summary>Runs one pass, and describes for each step what it found and up to which index it requests a drop.</summary>
    private string Pass()
    {
        List<ScrubStep> steps = [];
        while (steps.Count < 20 && steps is not [.., { EndsPass: true }]) steps.Add(_bench.Log.Scrub(4096));
        return string.Join(", ", steps.Select(step => $"{(step.Damage.Length > 0 ? "damage " : "")}{(step.EndsPass ? "end " : "")}{step.DropThrough}"));
    }

    /// <summary>Remembers the files whose cache was dropped.</summary>
    private sealed class CachingDisk(IDisk disk) : IDisk
    {
        public List<string> Dropped { get; } = [];

        public long FreeBytes => disk.FreeBytes;

        public IDiskFile Create(string name) => disk.Create(name);

        public IDiskFile Open(string name) => new CachedFile(disk.Open(name), () => Dropped.Add(name));

        public bool Exists(string name) => disk.Exists(name);

        public void Rename(string oldName, string newName) => disk.Rename(oldName, newName);

        public void Delete(string name) => disk.Delete(name);

        public IReadOnlyList<string> List() => disk.List();

        public void SyncDirectory() => disk.SyncDirectory();

        public void Dispose() => disk.Dispose();
    }

    private sealed class CachedFile(IDiskFile file, Action onDrop) : IDiskFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void SetLength(long length) => file.SetLength(length);

        public void DropCache() => onDrop();

        public void Sync() => file.Sync();

        public void Dispose() => file.Dispose();
    }
}
