using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

public sealed class SnapshotFilesTests
{
    [Fact]
    public void The_format_on_disk_is_the_documented_one()
    {
        var disk = new SimulatedDisk();
        using SnapshotFiles files = Open(disk);
        files.BeginWrite(new LogPosition(6, 41));
        files.Write(SnapshotSection.State, "ab"u8);
        SnapshotId saved = files.FinishWrite();
        byte[] bytes = disk.Peek("snapshot-0000000000000029-0000000000000006.snap");
        Assert.Equal("ENGSNAP1"u8, bytes.AsSpan(0, 8));
        Assert.Equal(2, BitConverter.ToInt32(bytes, 8));
        Assert.Equal((41, 6), (BitConverter.ToInt64(bytes, 16), BitConverter.ToInt64(bytes, 24)));
        uint header = Crc32C.Compute(bytes.AsSpan(0, 32));
        Assert.Equal(header, BitConverter.ToUInt32(bytes, 32));
        Assert.Equal((2, 2), (BitConverter.ToInt32(bytes, 36), BitConverter.ToInt32(bytes, 40)));
        uint first = Crc32C.Compute(bytes.AsSpan(48, 2), Crc32C.Compute(bytes.AsSpan(36, 8), header));
        Assert.Equal(first, BitConverter.ToUInt32(bytes, 44));
        Assert.Equal((8, 3, 1L), (BitConverter.ToInt32(bytes, 50), BitConverter.ToInt32(bytes, 54), BitConverter.ToInt64(bytes, 62)));
        uint end = Crc32C.Compute(bytes.AsSpan(62, 8), Crc32C.Compute(bytes.AsSpan(50, 8), first));
        Assert.Equal(new SnapshotId(new LogPosition(6, 41), 70, end), saved);
        Assert.Equal(70, bytes.Length);
    }

    [Fact]
    public void Nodes_that_have_applied_the_same_entries_write_the_same_bytes()
    {
        SnapshotId one = new SnapshotHarness().ApplyThrough(300).Save(Open(new SimulatedDisk()));
        SnapshotId other = new SnapshotHarness().ApplyThrough(300).Save(Open(new SimulatedDisk()));
        Assert.Equal(one, other);
    }

    [Fact]
    public void Only_the_newest_snapshots_are_retained_and_Open_finds_the_newest()
    {
        var disk = new SimulatedDisk();
        using SnapshotFiles files = Open(disk);
        var state = new SnapshotHarness();
        SnapshotId newest = default;
        for (int i = 1; i <= 4; i++)
        {
            newest = state.ApplyThrough(i * 10).Save(files);
            files.Retain(2);
        }

        Assert.Equal(2, disk.List().Count);
        Assert.Equal(newest, new SnapshotFiles(disk).Open());
    }

    /// <summary>A power loss may restore a partial file whose removal was not durable.</summary>
    [Fact]
    public void Startup_keeps_the_newest_of_several_partial_files()
    {
        var disk = new SimulatedDisk();
        using (SnapshotFiles files = Open(disk)) files.BeginReceive(new SnapshotId(new LogPosition(2, 20), 100, 1));
        string newer = Assert.Single(disk.List());
        disk.Create(newer.Replace("14-", "0a-", StringComparison.Ordinal)).Dispose();
        Assert.Equal(2, disk.List().Count);
        Open(disk).Dispose();
        Assert.Equal([newer], disk.List());
    }

    /// <summary>The checksums identify any flipped bit in a complete snapshot, so it is repaired, on disk too.</summary>
    [Fact]
    public void Any_flipped_bit_is_repaired()
    {
        var disk = new SimulatedDisk();
        SnapshotId saved = new SnapshotHarness().ApplyThrough(20).Save(Open(disk));
        string name = Assert.Single(disk.List());
        byte[] bytes = disk.Peek(name);
        for (long offset = 0; offset < saved.Bytes; offset++)
        {
            SimulatedDisk copy = disk.Copy();
            copy.FlipBit(name, offset, (int)(offset % 8));
            using SnapshotFiles files = Open(copy, out SnapshotId found);
            Assert.Equal(saved, files.Load(found, new SnapshotHarness().BeginRestore()));
            Assert.Equal(bytes, copy.Peek(name));
        }
    }

    /// <summary>
    /// If more than one bit is corrupted, loading reports the corrupted file. The previous snapshot is used instead, and the file is set aside.
    /// </summary>
    [Fact]
    public void Corruption_anywhere_in_a_snapshot_is_detected_and_the_snapshot_is_set_aside()
    {
        var disk = new SimulatedDisk();
        var state = new SnapshotHarness();
        SnapshotId older = state.ApplyThrough(10).Save(Open(disk));
        SnapshotId saved = state.ApplyThrough(20).Save(Open(disk));
        string name = disk.List()[^1];
        for (long offset = 0; offset < saved.Bytes - 2; offset++)
        {
            SimulatedDisk copy = disk.Copy();
            byte[] three = copy.Peek(name).AsSpan((int)offset, Math.Min(3, (int)(saved.Bytes - offset))).ToArray();
            for (int i = 0; i < three.Length; i++) three[i] ^= 0x5A;
            copy.Poke(name, offset, three);
            using SnapshotFiles files = Open(copy, out SnapshotId found);
            var corruption = Assert.Throws<StorageDamagedException>(() => files.Load(found, new SnapshotHarness().BeginRestore()));
            Assert.Contains(name, corruption.Message, StringComparison.Ordinal);
            files.SetAside(found);
            Assert.Equal(older, files.OlderThan(found));
            Assert.Equal(older, new SnapshotFiles(copy).Open());
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    [InlineData(700)]
    [InlineData(1500)]
    public void A_transfer_resumes_where_an_earlier_process_stopped(int before)
    {
        byte[] bytes = LeaderSnapshot(out SnapshotId snapshot, out ulong digest);
        var disk = new SimulatedDisk();
        using (SnapshotFiles first = Open(disk))
        {
            Assert.Equal(0, first.BeginReceive(snapshot));
            first.Receive(bytes.AsSpan(0, before));
        }

        disk.ProcessCrash();
        using SnapshotFiles files = Open(disk);
        long offset = files.BeginReceive(snapshot);
        Assert.InRange(offset, 0, before);
        if (before >= 1500) Assert.True(offset >= 36, "at least the header is believed");
        files.Receive(bytes.AsSpan((int)offset));
        var state = new SnapshotHarness();
        SnapshotRestore restore = state.BeginRestore();
        Assert.Equal(SnapshotCheck.Whole, files.FinishReceive(restore));
        state.Applier.Restore(restore, snapshot.Last);
        Assert.Equal(digest, state.Digest);
        Assert.Equal(snapshot, new SnapshotFiles(disk).Open());
    }

    [Fact]
    public void Received_bytes_that_were_corrupted_later_are_fetched_again()
    {
        byte[] bytes = LeaderSnapshot(out SnapshotId snapshot, out _);
        var disk = new SimulatedDisk();
        using (SnapshotFiles first = Open(disk))
        {
            first.BeginReceive(snapshot);
            first.Receive(bytes.AsSpan(0, bytes.Length - 1));
        }

        disk.FlipBit(Assert.Single(disk.List()), 50, 3);
        using SnapshotFiles files = Open(disk);
        Assert.Equal(36, files.BeginReceive(snapshot));
    }

    [Fact]
    public void Bytes_that_differ_from_those_of_the_sender_are_rejected_and_deleted()
    {
        byte[] bytes = LeaderSnapshot(out SnapshotId snapshot, out _);
        bytes[100] ^= 4;
        var disk = new SimulatedDisk();
        using SnapshotFiles files = Open(disk);
        files.BeginReceive(snapshot);
        files.Receive(bytes);
        Assert.Equal(SnapshotCheck.Wrong, files.FinishReceive(new SnapshotHarness().BeginRestore()));
        Assert.Empty(disk.List());
        Assert.True(new SnapshotFiles(disk).Open().IsNone);
    }

    [Fact]
    public void A_different_snapshot_replaces_a_partly_received_one()
    {
        LeaderSnapshot(out SnapshotId snapshot, out _);
        var disk = new SimulatedDisk();
        using SnapshotFiles files = Open(disk);
        files.BeginReceive(snapshot);
        files.BeginReceive(snapshot with { Last = new LogPosition(1, 999) });
        Assert.Single(disk.List());
    }

    [Fact]
    public void A_save_on_a_full_disk_leaves_no_files()
    {
        var disk = new SimulatedDisk { CapacityBytes = 500 };
        using SnapshotFiles files = Open(disk);
        var work = new SnapshotWork(files, 2, new SnapshotHarness().BeginRestore);
        work.Add(new SaveRequest(new SnapshotHarness().ApplyThrough(200).Applier.Capture()));
        SnapshotResult? result = null;
        while (work.HasWork) result = work.Step();
        Assert.IsType<SnapshotResult.NotSaved>(result);
        Assert.Empty(disk.List());
        Assert.Equal(500, disk.FreeBytes);
    }

    /// <summary>
    /// The previous process published its last snapshot, but ended before removing the oldest. The next one fits only after that removal.
    /// </summary>
    [Fact]
    public void A_snapshot_left_over_from_a_crash_does_not_use_up_the_space_for_the_next()
    {
        var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk) { PortionBytes = 100, ReserveBytes = 0 };
        files.Open();
        var state = new SnapshotHarness();
        for (int i = 1; i <= 3; i++) state.ApplyThrough(i * 200).Save(files);
        disk.CapacityBytes = disk.UsedBytes + 500;
        var work = new SnapshotWork(files, 2, state.BeginRestore);
        work.Add(new SaveRequest(state.ApplyThrough(800).Applier.Capture()));
        SnapshotResult? result = null;
        while (work.HasWork) result = work.Step();
        Assert.Equal(800, Assert.IsType<SnapshotResult.Saved>(result).Snapshot.Last.Index);
        Assert.Equal(2, disk.List().Count);
    }

    [Fact]
    public void A_save_and_a_peers_reads_take_turns()
    {
        var disk = new SimulatedDisk();
        using SnapshotFiles files = Open(disk);
        SnapshotHarness state = new SnapshotHarness().ApplyThrough(50);
        SnapshotId saved = state.Save(files);
        var work = new SnapshotWork(files, 2, state.BeginRestore);
        work.Add(new SaveRequest(state.ApplyThrough(90).Applier.Capture()));
        for (int i = 0; i < 3; i++) work.Add(new SnapshotRequest.Read(new NodeId(2), 1, saved, i * 10, 10));
        var kinds = new List<string>();
        while (work.HasWork) kinds.Add(work.Step()?.GetType().Name ?? "-");
        Assert.Equal(["-", "BytesRead", "-", "BytesRead", "-", "BytesRead", "Saved"], kinds);
    }

    /// <summary>Large snapshots would otherwise keep a peer's reads and the node's own save waiting for seconds.</summary>
    [Fact]
    public void A_received_snapshot_is_checked_in_portions_between_which_others_get_their_turn()
    {
        byte[] bytes = LeaderSnapshot(out SnapshotId snapshot, out ulong digest);
        SnapshotHarness state = new SnapshotHarness().ApplyThrough(50);
        using var files = new SnapshotFiles(new SimulatedDisk()) { PortionBytes = 1 };
        files.Open();
        var work = new SnapshotWork(files, 2, state.BeginRestore);
        work.Add(new SnapshotRequest.Store(snapshot, 0, SnapshotBytes.CopyOf(bytes)));
        work.Add(new SnapshotRequest.Store(snapshot, 0, SnapshotBytes.Rent(0)));
        Assert.Equal(new SnapshotResult.Stored(snapshot, bytes.Length), work.Step());
        work.Add(new SaveRequest(state.ApplyThrough(90).Applier.Capture()));
        var kinds = new List<string>();
        while (work.HasWork)
        {
            SnapshotResult? result = work.Step();
            kinds.Add(result?.GetType().Name ?? "-");
            if (result is SnapshotResult.Received received) state.Applier.Restore(received.Restore, snapshot.Last);
        }

        // The steps are a save, a check that is reported to the sender, a save, and the final check. The offset query gets its response after that.
        Assert.Equal(["-", "Stored", "-", "Received", "-", "Stored", "Saved"], kinds);
        Assert.Equal(digest, state.Digest);
    }

    /// <summary>
    /// The sender treats a duplicate response as a loss, and resends the parts in flight. Responding to those too would loop forever (seed 505).
    /// </summary>
    [Fact]
    public void A_duplicate_part_gets_no_response_but_a_part_after_a_gap_does()
    {
        byte[] bytes = LeaderSnapshot(out SnapshotId snapshot, out _);
        using SnapshotFiles files = Open(new SimulatedDisk());
        var work = new SnapshotWork(files, 2, new SnapshotHarness().BeginRestore);
        Assert.Equal(new SnapshotResult.Stored(snapshot, 100), Store(0, 100));
        Assert.Equal(new SnapshotResult.Stored(snapshot, 200), Store(100, 100));
        Assert.Null(Store(0, 100));
        Assert.Equal(new SnapshotResult.Stored(snapshot, 200), Store(300, 100));
        Assert.Equal(new SnapshotResult.Stored(snapshot, 200), Store(0, 0));

        SnapshotResult? Store(int offset, int length)
        {
            work.Add(new SnapshotRequest.Store(snapshot, offset, SnapshotBytes.CopyOf(bytes.AsSpan(offset, length))));
            return work.Step();
        }
    }

    [Fact]
    public void Written_and_received_snapshots_are_synced_in_portions()
    {
        var syncs = new SyncCounter();
        using var files = new SnapshotFiles(new SimulatedDisk(syncs)) { PortionBytes = 1000 };
        files.Open();
        files.BeginWrite(new LogPosition(1, 7));
        for (int i = 0; i < 100; i++) files.Write(SnapshotSection.State, new byte[88]);
        Assert.Equal(10, syncs.Count);

        SnapshotId snapshot = files.FinishWrite();
        byte[] bytes = new byte[snapshot.Bytes];
        files.Read(snapshot, 0, bytes);
        syncs.Count = 0;
        files.BeginReceive(snapshot);
        for (int at = 0; at < 4000; at += 100) files.Receive(bytes.AsSpan(at, 100));
        Assert.Equal(4, syncs.Count);

        // When a transfer resumes, the bytes that an earlier process has written are written again and synced immediately.
        files.BeginReceive(snapshot);
        Assert.Equal(5, syncs.Count);
    }

    private sealed class SyncCounter : IDiskFaults
    {
        public int Count { get; set; }

        public DiskFault Before(in DiskOperation operation)
        {
            if (operation.Kind == DiskOperationKind.Sync) Count++;
            return DiskFault.None;
        }
    }

    private static SnapshotFiles Open(SimulatedDisk disk) => Open(disk, out _);

    private static SnapshotFiles Open(SimulatedDisk disk, out SnapshotId found)
    {
        var files = new SnapshotFiles(disk);
        found = files.Open();
        return files;
    }

    private static byte[] LeaderSnapshot(out SnapshotId snapshot, out ulong digest)
    {
        SnapshotHarness leader = new SnapshotHarness().ApplyThrough(400);
        using SnapshotFiles files = Open(new SimulatedDisk());
        snapshot = leader.Save(files);
        digest = leader.Digest;
        byte[] bytes = new byte[snapshot.Bytes];
        files.Read(snapshot, 0, bytes);
        return bytes;
    }
}
