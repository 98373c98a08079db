using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Tests.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Pages;

/// <summary>
/// A read error destroys nothing, and starts a repair if it persists. The directory has a log, a checkpoint and several pages.
/// </summary>
public sealed class ReadFailureTests : IDiskFaults, IDisposable
{
    private const int Entries = 40, ValueBytes = 500, StoredBytes = PageWriter.ChecksumBytes + ValueBytes;

    private static readonly string FirstPage = PageName.Of(1);

    private readonly SimulatedDisk _disk = new();
    private Func<DiskOperation, bool> _fails = static _ => false;
    private int _changes;

    public ReadFailureTests()
    {
        using var node = new Storages(_disk);
        node.Log.Write(new PersistBatch { HardState = new HardState(1, new NodeId(1)) });
        for (long index = 1; index <= Entries; index++)
        {
            Entry entry = SnapshotHarness.Put(1, index, [(byte)index], new byte[ValueBytes]) with { Stamp = new EntryStamp(TimeSpan.Zero, FeatureLevel.Third) };
            node.Log.Write(LogHarness.Batch(entry));
            _ = node.Applier.Apply(entry, out _);
        }

        node.Save();
        node.Log.DropBefore(Entries);
        node.Log.Finish();
        _disk.Faults = this;
    }

    public DiskFault Before(in DiskOperation operation)
    {
        if (operation.IsMutation) _changes++;
        return operation.Kind is DiskOperationKind.Read or DiskOperationKind.Open && _fails(operation) ? new DiskFault(DiskFaultKind.IoError) : DiskFault.None;
    }

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void A_read_error_at_startup_discards_nothing()
    {
        string[] files = [.. _disk.Shown().Order(StringComparer.Ordinal)];
        for (int failing = 1, reads = 1; reads >= failing; failing++)
        {
            reads = 0;
            _fails = _ => ++reads == failing;
            Exception? failure = Record.Exception(() =>
            {
                using var node = new Storages(_disk);
                node.Snapshots.Retain(SnapshotWork.RetainCount);
            });
            Assert.True(failure is null or (IOException and not StorageDamagedException), $"read {failing}: {failure}");

            _fails = static _ => false;
            using var next = new Storages(_disk);
            Assert.Equal((RecoveryReason.None, Entries), (next.Found.Storage.Recovery, next.Store.Engine.Keys.Live.Count));
            Assert.Equal(files, _disk.Shown().Order(StringComparer.Ordinal));
            if (reads == failing) reads++;
        }
    }

    [Theory]
    [InlineData(".log")]
    [InlineData(".snap")]
    [InlineData(".page")]
    public void The_scrub_reports_a_read_error_and_changes_nothing(string suffix)
    {
        using var node = new Storages(_disk);
        (_changes, _fails) = (0, operation => operation.File.EndsWith(suffix, StringComparison.Ordinal));
        List<ScrubStep> failing = node.Scrub();
        _fails = static _ => false;
        List<ScrubStep> later = node.Scrub();

        Assert.Contains(failing, step => step.ReadFailure?.Contains(suffix, StringComparison.Ordinal) == true);
        Assert.All(later, step => Assert.Null(step.ReadFailure));
        Assert.All(failing.Concat(later), step => Assert.Equal(("", "", 0), (step.Damage, step.Repaired, step.DropThrough)));
        Assert.Equal((0, null, false), (_changes, node.Store.Corruption, node.Store.WantsSave(snapshotBytes: 0)));
    }

    [Fact]
    public void A_read_error_does_not_mark_a_value_as_lost()
    {
        using var node = new Storages(_disk);
        _fails = static _ => true;
        IOException failure = Assert.ThrowsAny<IOException>(() => node.Store.TryGet([1], out _));
        _fails = static _ => false;

        Assert.Contains(".page could not be read", failure.Message, StringComparison.Ordinal);
        Assert.Equal((null, false), (node.Store.Corruption, node.Store.WantsSave(snapshotBytes: 0)));
        Assert.True(node.Store.TryGet([1], out _));
    }

    [Fact]
    public void A_snapshot_is_sent_when_it_can_be_read_again()
    {
        using var node = new Storages(_disk);
        byte[] bytes = new byte[100];
        for (int failing = 1; failing <= 4; failing++)
        {
            int reads = 0;
            (_changes, _fails) = (0, operation => operation.Kind == DiskOperationKind.Read && ++reads >= failing);
            _ = node.Snapshots.Read(node.Found.Snapshot, 0, bytes);
            _fails = static _ => false;

            Assert.Equal((bytes.Length, 0), (node.Snapshots.Read(node.Found.Snapshot, 0, bytes), _changes));
        }
    }

    [Fact]
    public void Preparing_the_state_to_send_to_a_peer_reports_the_read_that_failed()
    {
        using var node = new Storages(_disk);
        StateOffer offer = node.Store.BeginOffer(node.Applier.CaptureFor(new CapturePurpose.Offer(), level: FeatureLevel.Third));
        _fails = static operation => operation.File.EndsWith(".page", StringComparison.Ordinal) ? throw new UnauthorizedAccessException("denied") : false;

        while (offer.Step()) { }

        Assert.Contains("denied", offer.ReadFailure, StringComparison.Ordinal);
        offer.Close();
    }

    [Fact]
    public void A_transient_read_error_starts_no_repair()
    {
        using var node = new Storages(_disk);
        MakeBadSector(0, StoredBytes);
        Assert.ThrowsAny<IOException>(() => node.Store.TryGet([1], out _));
        node.Recheck(times: 2);
        _fails = static _ => false;
        node.Recheck(times: 1);

        Assert.Equal((null, false, false), (node.Store.Corruption, node.Store.HasFailedReads, node.Store.WantsSave(snapshotBytes: 0)));
    }

    [Theory]
    [InlineData("get")]
    [InlineData("range")]
    [InlineData("scrub")]
    [InlineData("backup")]
    [InlineData("offer")]
    public void All_values_in_a_bad_sector_are_reported_as_lost_whichever_reader_finds_it(string reader)
    {
        using var node = new Storages(_disk);
        MakeBadSector(StoredBytes, 3 * StoredBytes);
        Read(node, reader);
        node.Recheck();

        Assert.Equal([2, 3, 4], node.Store.Lost.Select(static lost => (int)lost.KeyBytes[0]).Order());
        Assert.Contains(FirstPage, node.Store.Corruption, StringComparison.Ordinal);
        Assert.True(node.Store.TryGet([1], out _) && node.Store.TryGet([5], out _));
    }

    [Fact]
    public void A_page_with_a_bad_sector_is_rewritten_with_the_value_from_a_peer()
    {
        using var node = new Storages(_disk);
        MakeBadSector(StoredBytes, StoredBytes);
        Read(node, "get");
        node.Recheck();

        Assert.True(node.Store.TryRepair(node.Store.Lost.Single(), new byte[ValueBytes]) && node.Store.WantsSave(snapshotBytes: 0));
        node.Save();

        using var next = new Storages(_disk);
        Assert.Equal(Entries, next.ReadAll());
    }

    [Fact]
    public void A_value_that_no_peer_repairs_is_kept_across_a_restart_and_served_when_it_is_readable_again()
    {
        using (var node = new Storages(_disk))
        {
            MakeBadSector(StoredBytes, StoredBytes);
            Read(node, "get");
            node.Recheck();
            node.Save();
        }

        using var next = new Storages(_disk);
        Assert.Equal(2, next.Store.Volume.Failed.All.Single().Record?.KeyBytes[0] ?? 0);
        next.Recheck();
        Assert.NotNull(next.Store.Corruption);
        _fails = static _ => false;
        next.Recheck(times: 1);

        Assert.Null(next.Store.Corruption);
        Assert.Equal(Entries, next.ReadAll());
    }

    [Fact]
    public void A_value_that_is_still_in_memory_needs_no_peer()
    {
        using var node = new Storages(_disk, cacheBytes: 1 << 20);
        Assert.True(node.Store.TryGet([2], out _));
        MakeBadSector(StoredBytes, StoredBytes);

        AssertScrubRepairsFirstPage(node);
    }

    [Fact]
    public void A_summary_in_a_bad_sector_is_rewritten_before_a_startup_needs_it()
    {
        using var node = new Storages(_disk);
        MakeBadSector(node.Store.Volume.Pages[0].Head.SummaryOffset, 1);

        AssertScrubRepairsFirstPage(node);
    }

    [Fact]
    public void The_scrub_continues_after_a_value_that_stays_unreadable()
    {
        using var node = new Storages(_disk);
        MakeBadSector(StoredBytes, StoredBytes);
        Read(node, "scrub");
        node.Recheck();
        _disk.Poke(FirstPage, (5 * StoredBytes) + 100, "garbage"u8);

        Read(node, "scrub");

        Assert.Equal([2, 6], node.Store.Lost.Select(static lost => (int)lost.KeyBytes[0]).Order());
    }

    [Fact]
    public void The_scrub_reaches_the_pages_of_a_node_that_saves_faster_than_it_scrubs()
    {
        using var node = new Storages(_disk);
        MakeBadSector(StoredBytes, StoredBytes);
        for (long index = Entries + 1; index < Entries + 50 && !node.Store.HasFailedReads; index++)
        {
            _ = node.Snapshots.Scrub(1 << 20);
            _ = node.Applier.Apply(SnapshotHarness.Put(1, index, [200], [1]) with { Stamp = new EntryStamp(TimeSpan.Zero, FeatureLevel.Third) }, out _);
            node.Save();
        }

        Assert.True(node.Store.HasFailedReads);
    }

    /// <summary>Runs the named reader. Each reader reaches the value of key 2.</summary>
    private static void Read(Storages node, string reader)
    {
        switch (reader)
        {
            case "get":
                Assert.ThrowsAny<IOException>(() => node.Store.TryGet([2], out _));
                break;
            case "range":
                Assert.ThrowsAny<IOException>(() => node.ReadAll());
                break;
            case "backup":
                using (IStateCapture capture = node.Store.Capture())
                {
                    Assert.ThrowsAny<IOException>(() => { while (capture.WriteNext(new ArrayBufferWriter<byte>())) { } });
                }

                break;
            case "offer":
                StateOffer offer = node.Store.BeginOffer(node.Applier.CaptureFor(new CapturePurpose.Offer(), level: FeatureLevel.Third));
                while (offer.Step()) { }
                offer.Close();
                break;
            default:
                _ = node.Scrub();
                break;
        }
    }

    /// <summary>Checks that the first page is rewritten without a peer, and that the next startup reads all values.</summary>
    private void AssertScrubRepairsFirstPage(Storages node)
    {
        Read(node, "scrub");

        Assert.Contains(FirstPage, node.Recheck(), StringComparison.Ordinal);
        Assert.Equal((null, true), (node.Store.Corruption, node.Store.WantsSave(snapshotBytes: 0)));
        node.Save();
        using var next = new Storages(_disk);
        Assert.Equal(Entries, next.ReadAll());
    }

    /// <summary>Makes a part of the first page a bad sector.</summary>
    private void MakeBadSector(long offset, int bytes) => _fails = operation =>
        operation.Kind == DiskOperationKind.Read && operation.File == FirstPage
            && operation.Offset < offset + bytes && offset < operation.Offset + operation.Length;

    /// <summary>The storage objects that a node opens at startup.</summary>
    private sealed class Storages : IDisposable
    {
        public Storages(SimulatedDisk disk, long cacheBytes = 0)
        {
            var files = new PageFiles(disk, new DiskPageReads(disk), new PageOptions { PageBytes = 8192, CacheBytes = cacheBytes, Floors = default });
            Store = new PagedStore(files);
            Log = new WriteAheadLog(disk, LogHarness.Tiny with { SegmentBytes = 1 << 16 });
            Snapshots = new PagedSnapshots(new SnapshotFiles(disk), files, Store);
            var machines = new StateMachineSet(Store);
            Found = NodeRecovery.Read(Log, Snapshots, machines, new SessionOptions());
            Applier = new Applier(machines, new SessionOptions());
            if (Found.Restore is { } restore) Applier.Restore(restore, Found.Snapshot.Last);
        }

        public PagedStore Store { get; }

        public WriteAheadLog Log { get; }

        public PagedSnapshots Snapshots { get; }

        public NodeRecovery Found { get; }

        public Applier Applier { get; }

        public void Save()
        {
            Applier.Publish();
            var work = new SnapshotWork(Snapshots, SnapshotWork.RetainCount, Applier.BeginRestore);
            SnapshotCapture capture = Applier.CaptureFor(new CapturePurpose.Checkpoint(), level: FeatureLevel.Third);
            work.Add(new SaveRequest(capture) { Pages = Store.BeginSave(snapshotBytes: 0), Ages = new byte[] { 0 } });
            while (work.HasWork) _ = work.Step();
        }

        /// <returns>The last recheck's description of what can be repaired from memory.</returns>
        public string? Recheck(int times = 3)
        {
            ReadRecheck? last = null;
            for (int done = 0; done < times; done++)
            {
                for (last = Store.BeginRecheck(); last.Step();) { }
            }

            return last?.Rewritten;
        }

        /// <returns>The number of values.</returns>
        public int ReadAll()
        {
            List<KeyValueRecord> all = [];
            _ = Store.Scan([], [], int.MaxValue, long.MaxValue, all);
            return all.Count;
        }

        /// <summary>Runs one scrub pass over all files.</summary>
        public List<ScrubStep> Scrub()
        {
            List<ScrubStep> steps = [];
            foreach (Func<int, ScrubStep> scrub in new Func<int, ScrubStep>[] { Log.Scrub, Snapshots.Scrub })
            {
                do steps.Add(scrub(2000));
                while (!steps[^1].EndsPass);
            }

            return steps;
        }

        public void Dispose()
        {
            Log.Dispose();
            Snapshots.Dispose();
        }
    }
}
