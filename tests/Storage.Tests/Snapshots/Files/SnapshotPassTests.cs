using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Tests.Snapshots.Files;

/// <summary>Tests the steps of a scrub pass, and what happens to a corrupted snapshot (Y4).</summary>
public sealed class SnapshotPassTests : SnapshotDirectory
{
    [Theory]
    [InlineData(136, new long[] { 136, 200, 20, 136, 20 })]
    [InlineData(137, new long[] { 236, 120, 156 })]
    public void Every_pass_reads_the_snapshots_in_order_and_a_step_ends_with_the_chunk_that_fills_it(int bytesMax, long[] steps)
    {
        Save(1);
        Save(2, chunks: 1);
        for (int pass = 0; pass < 2; pass++) Assert.Equal(steps.Select(bytes => new ScrubStep(bytes, EndsPass: false)), Pass(bytesMax));
        Assert.Equal(0, Disk.OpenFiles);
    }

    [Theory]
    [InlineData("bit", 136)]
    [InlineData("position", 36)]
    [InlineData("longer", 356)]
    [InlineData("shorter", 336)]
    public void Each_kind_of_corruption_is_reported_once_with_its_offset(string kind, long offset)
    {
        byte[] bytes = Encode(kind == "position" ? 11 : 10, 3, out _);
        Put(Name(10), kind switch { "longer" => [.. bytes, 0], "shorter" => bytes[..^1], _ => bytes });
        if (kind == "bit") Disk.FlipBit(Name(10), 200, 0);
        ScrubStep step = Assert.Single(Pass());
        Assert.StartsWith($"{Name(10)} is corrupted at offset {offset}: the newest", step.Damage, StringComparison.Ordinal);
        Assert.Equal((offset, Files.Open()), (step.Bytes, step.DamagedSnapshot));
        Assert.Empty(Pass());
    }

    [Fact]
    public void Setting_another_snapshot_aside_does_not_interrupt_the_scrub()
    {
        SnapshotId older = Save(10);
        Files.Scrub(1000);
        Save(20);
        Files.Scrub(136);
        Disk.FlipBit(Name(10), 50, 0);
        Assert.Contains("set aside", Assert.Throws<StorageDamagedException>(() => Files.Read(older, 0, new byte[100])).Message, StringComparison.Ordinal);
        Assert.Equal(220, Assert.Single(Pass()).Bytes);
    }

    [Fact]
    public void Corruption_found_by_the_scrub_or_by_a_transfer_closes_the_file_for_both()
    {
        SnapshotId saved = Save(10);
        Files.Scrub(1);
        Disk.FlipBit(Name(10), 200, 0);
        Assert.Throws<StorageDamagedException>(() => Files.Read(saved, 0, new byte[300]));
        Assert.Equal(0, Disk.OpenFiles);
        Assert.Empty(Pass());

        Files.Read(Save(10), 0, new byte[10]);
        Disk.FlipBit(Name(10), 200, 0);
        Assert.Equal((saved, 0), (Assert.Single(Pass()).DamagedSnapshot, Disk.OpenFiles));
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(20, true)]
    public void A_corrupted_snapshot_is_set_aside_only_for_a_newer_one_and_an_intact_one_never_is(long saved, bool isAside)
    {
        Save(1);
        SaveCorrupted(10);
        Pass();
        Save(saved);
        Assert.Equal((true, !isAside, isAside), (Disk.Exists(Name(1)), Disk.Exists(Name(10)), Disk.Exists(SnapshotName.Corrupted(At(10)))));
    }

    [Fact]
    public void Keeping_a_snapshot_that_has_been_removed_sets_nothing_aside()
    {
        SaveCorrupted(10);
        Pass();
        SnapshotId sent = Receive(20);
        Files.Remove(sent);
        Files.Keep(sent);
        Assert.Equal([Name(10)], Disk.Shown());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_received_snapshot_counts_as_newer_once_it_is_kept(bool isKept)
    {
        SaveCorrupted(10);
        SnapshotId sent = Receive(20);
        if (isKept) Files.Keep(sent);
        Assert.Equal((isKept, !isKept), (Pass()[0].DamagedSnapshot.IsNone, Disk.Exists(Name(10))));
    }

    [Fact]
    public void The_scrub_reads_the_device_and_not_the_cache()
    {
        Save(10);
        using var disk = new CachingDisk(Disk);
        using var files = new SnapshotFiles(disk);
        Assert.Equal((356, 0), (files.Scrub(1000).Bytes, disk.CachedReads));
    }

    private void SaveCorrupted(long index)
    {
        Save(index);
        Disk.FlipBit(Name(index), 50, 0);
    }

    private List<ScrubStep> Pass(int bytesMax = 1000)
    {
        List<ScrubStep> steps = [];
        for (ScrubStep step = Files.Scrub(bytesMax); !step.EndsPass; step = Files.Scrub(bytesMax))
        {
            Assert.True(steps.Count < 100, "a pass ends");
            steps.Add(step);
        }

        return steps;
    }

    /// <summary>Counts the reads of files whose cache has not been dropped.</summary>
    private sealed class CachingDisk(IDisk disk) : IDisk
    {
        public int CachedReads { get; set; }

        public long FreeBytes => disk.FreeBytes;

        public IDiskFile Create(string name) => disk.Create(name);

        public IDiskFile Open(string name) => new CachedFile(this, disk.Open(name));

        public bool Exists(string name) => disk.Exists(name);

        public void Rename(string oldName, string newName) => disk.Rename(oldName, newName);

        public void Delete(string name) => disk.Delete(name);

        public IReadOnlyList<string> List() => disk.List();

        public void SyncDirectory() => disk.SyncDirectory();

        public void Dispose() => disk.Dispose();
    }

    private sealed class CachedFile(CachingDisk disk, IDiskFile file) : IDiskFile
    {
        private bool _isCached = true;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer)
        {
            if (_isCached) disk.CachedReads++;
            return file.Read(offset, buffer);
        }

        public void DropCache() => _isCached = false;

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void SetLength(long length) => file.SetLength(length);

        public void Sync() => file.Sync();

        public void Dispose() => file.Dispose();
    }
}
