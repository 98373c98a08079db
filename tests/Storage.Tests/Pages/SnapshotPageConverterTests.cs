using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;
using DEngine.Testing;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.Pages;

/// <summary>A full snapshot arrives from a leader or a backup on a disk that cannot hold it twice.</summary>
[Trait("Size", "Medium")]
public sealed class SnapshotPageConverterTests
{
    private const int PageBytes = 2048;

    private static readonly PageOptions Options = new() { PageBytes = PageBytes, PortionBytes = 4096, Floors = default, CacheBytes = 0, PieceBytes = 1024 };

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void An_empty_node_receives_a_state_that_fills_nine_tenths_of_its_disk_and_starts_from_it(byte level)
    {
        Sent sent = Sent.Of(keys: 200, valueBytes: 1000, new FeatureLevel(0, level));
        using var disk = new SimulatedDisk { CapacityBytes = sent.Bytes.Length * 10L / 9 };
        using (var node = new Receiver(disk))
        {
            Assert.IsType<SnapshotResult.Received>(node.Receive(sent));
            Assert.Equal(sent.Digest, node.Applier.ComputeDigest());
        }

        Assert.DoesNotContain(disk.List(), PageName.IsScratch);
        Assert.Equal(0, disk.OpenFiles);
        LogHarness.LoseEverythingUnsynced(disk);
        Assert.Equal(sent.Digest, Start(disk).Digest);
    }

    [Fact]
    public void A_cluster_below_the_feature_level_for_pages_gets_no_checkpoint()
    {
        Sent sent = Sent.Of(keys: 200, valueBytes: 1000, FeatureLevel.Second);
        using var disk = new SimulatedDisk { CapacityBytes = sent.Bytes.Length * 3L / 2 };
        using var node = new Receiver(disk);

        Assert.Equal(new SnapshotResult.Stored(sent.Id, sent.Id.Bytes) { IsFull = true }, node.Receive(sent));

        disk.CapacityBytes = sent.Bytes.Length * 9L / 4;
        Assert.IsType<SnapshotResult.Received>(node.Receive(sent));
        Assert.Equal(sent.Bytes, disk.Peek(SnapshotName.Of(sent.Id.Last)));
    }

    /// <summary>Pages of short values take more space than the snapshot, which becomes apparent only while they are written.</summary>
    [Fact]
    public void A_state_whose_pages_do_not_fit_is_not_sent_repeatedly_and_is_accepted_when_there_is_free_space()
    {
        Sent sent = Sent.Of(keys: 2000, valueBytes: 33, FeatureLevel.Fifth);
        using var disk = new SimulatedDisk { CapacityBytes = sent.Bytes.Length + (3 * PageBytes) };
        using var node = new Receiver(disk);

        Assert.Equal(new SnapshotResult.Stored(sent.Id, 0) { IsFull = true }, node.Receive(sent));
        for (int attempt = 0; attempt < 3; attempt++) Assert.Equal(new SnapshotResult.Stored(sent.Id, sent.Id.Bytes) { IsFull = true }, node.Receive(sent));

        disk.CapacityBytes = sent.Bytes.Length * 3L / 2;
        Assert.IsType<SnapshotResult.Received>(node.Receive(sent));
        Assert.Equal(sent.Digest, node.Applier.ComputeDigest());
    }

    [Fact]
    public void A_snapshot_that_was_corrupted_in_transit_leaves_no_files()
    {
        Sent sent = Sent.Of(keys: 200, valueBytes: 1000, FeatureLevel.Fifth);
        sent.Bytes[^2000] ^= 1;
        using var disk = new SimulatedDisk { CapacityBytes = sent.Bytes.Length * 3L / 2 };
        using var node = new Receiver(disk);

        Assert.Equal(new SnapshotResult.Stored(sent.Id, 0), node.Receive(sent));

        node.Sweep();
        Assert.Empty(disk.List());
    }

    /// <param name="isSamePosition">Whether the node's own checkpoint is replaced, as happens when its state is corrupted.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_crash_at_any_step_leaves_the_old_state_or_the_new_one_and_the_transfer_can_complete(bool isSamePosition)
    {
        Sent next = Sent.Of(keys: 10, valueBytes: 700, FeatureLevel.Fifth);
        Sent first = isSamePosition ? next : Sent.Of(keys: 5, valueBytes: 700, FeatureLevel.Fifth);

        var options = new CrashOptions { Shuffles = TestSize.Of(1, 2), CrashesDuringRecovery = false, FoundIsDurable = false };
        CrashReport report = CrashAtEveryOperation.Run(() => new Transfer(first, next), options);

        Assert.InRange(report.CrashPoints, 100, int.MaxValue);
    }

    [Fact]
    public void A_backup_that_fills_nine_tenths_of_a_disk_is_restored_with_the_same_lineage_as_on_a_large_disk()
    {
        Sent backup = Sent.Of(keys: 200, valueBytes: 1000, FeatureLevel.Fifth, hasMembers: false);
        using var small = new SimulatedDisk { CapacityBytes = backup.Bytes.Length * 10L / 9 };
        using var large = new SimulatedDisk();

        Restore(backup, small);
        Restore(backup, large);

        Assert.Equal(backup.Bytes, large.Peek(Assert.Single(large.List())));
        Assert.Equal((backup.Digest, HistoryId.OfBackup(backup.Id)), Start(small));
        Assert.Equal(Start(large), Start(small));
    }

    [Fact]
    public void A_backup_that_release_0_4_can_read_is_restored_unchanged()
    {
        Sent backup = Sent.Of(keys: 200, valueBytes: 1000, FeatureLevel.Fourth, hasMembers: false);
        using var disk = new SimulatedDisk { CapacityBytes = backup.Bytes.Length * 3L / 2 };

        Restore(backup, disk);

        Assert.Equal(backup.Bytes, disk.Peek(Assert.Single(disk.List())));
    }

    [Fact]
    public void A_restore_whose_pages_do_not_fit_leaves_no_files()
    {
        Sent backup = Sent.Of(keys: 2000, valueBytes: 33, FeatureLevel.Fifth, hasMembers: false);
        using var disk = new SimulatedDisk { CapacityBytes = backup.Bytes.Length + (3 * PageBytes) };

        Assert.Throws<DiskFullException>(() => Restore(backup, disk));

        Assert.Equal((0, 0), (disk.List().Count, disk.OpenFiles));
    }

    [Fact]
    public void A_crash_at_any_step_of_a_restore_leaves_a_complete_directory_or_one_that_can_be_restored_again()
    {
        Sent backup = Sent.Of(keys: 10, valueBytes: 700, FeatureLevel.Fifth, hasMembers: false);

        CrashReport report =
            CrashAtEveryOperation.Run(() => new Restoring(backup), new CrashOptions { Shuffles = 2, CrashesDuringRecovery = false, FoundIsDurable = false });

        Assert.InRange(report.CrashPoints, 100, int.MaxValue);
    }

    private static void Restore(Sent backup, SimulatedDisk disk)
    {
        using var source = new MemoryStream(backup.Bytes);
        using DirectoryChange change = DirectoryChange.BeginRestore(disk, "db");
        if (BackupRestore.NeedsPages(source, backup.Id, disk.FreeBytes - backup.Id.Bytes, Options))
            BackupRestore.WriteAsPages(source, backup.Id, disk, Options, static store => store);
        else
            BackupRestore.Write(source, backup.Id, disk, new KeyValueStore());
        change.Commit();
    }

    /// <summary>Starts without pages, which reads every value.</summary>
    private static (ulong Digest, HistoryId History) Start(SimulatedDisk disk)
    {
        using var log = new MemoryLog();
        using PagedSnapshots snapshots = PagedSnapshots.ForReading(disk.Copy());
        var store = new KeyValueStore();
        NodeRecovery found = NodeRecovery.Read(log, snapshots, store, new SessionOptions());
        Assert.Equal("", found.Storage.Damage);
        var applier = new Applier(store, new SessionOptions());
        if (found.Restore is { } restore) applier.Restore(restore, found.Snapshot.Last);
        return (found.Restore is null ? 0 : applier.ComputeDigest(), found.History);
    }

    /// <summary>A full snapshot of a store with history and a lease.</summary>
    private sealed record Sent(byte[] Bytes, SnapshotId Id, ulong Digest)
    {
        public static Sent Of(int keys, int valueBytes, FeatureLevel level, bool hasMembers = true)
        {
            var applier = new Applier(new KeyValueStore(Options.PieceBytes, NodeFill.Default), new SessionOptions());
            for (int i = 0; i < keys; i++) Apply(Txn.Put($"k{i % (keys - 1)}", $"{i}".PadRight(valueBytes, 'v')));
            Apply(Txn.Delete("k1"));
            Apply(Txn.Put("leased", "short", TimeSpan.FromHours(1)));
            applier.Publish();
            var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter)], level: level);
            using SnapshotCapture capture = applier.Capture(hasMembers ? members : null, level);
            var writer = new BackupWriter(capture);
            var bytes = new List<byte>();
            while (writer.Next() is { IsEmpty: false } next) bytes.AddRange(next.Span);
            var verifier = new SnapshotVerifier();
            verifier.Add([.. bytes]);
            return new Sent([.. bytes], verifier.Id, applier.ComputeDigest());

            void Apply(TxnOperation operation)
            {
                byte[] payload = [.. new byte[SessionEnvelope.HeaderSize], .. new StoreCommand.Transact(Txn.Do(operation)).Encode().Span];
                _ = applier.Apply(
                    new Entry(new LogPosition(1, applier.AppliedIndex + 1), EntryKind.Command, payload, new EntryStamp(TimeSpan.FromSeconds(1), level)), out _);
            }
        }
    }

    /// <summary>Does the work of the snapshot thread of a node with pages.</summary>
    private sealed class Receiver : IDisposable
    {
        private readonly PageFiles _files;
        private readonly PagedSnapshots _snapshots;
        private readonly SnapshotWork _work;

        public Receiver(IDisk disk)
        {
            _files = new PageFiles(disk, new DiskPageReads(disk), Options);
            var store = new PagedStore(_files);
            _snapshots = new PagedSnapshots(new SnapshotFiles(disk) { PortionBytes = Options.PortionBytes, ReserveBytes = 0 }, _files, store);
            _ = _snapshots.Open();
            Applier = new Applier(store, new SessionOptions());
            _work = new SnapshotWork(_snapshots, retainCount: 1, Applier.BeginRestore);
        }

        public Applier Applier { get; }

        /// <summary>Asks how much the node has, and sends the rest.</summary>
        /// <returns>The node's last response.</returns>
        public SnapshotResult? Receive(Sent sent)
        {
            SnapshotResult? result = Do(new SnapshotRequest.Store(sent.Id, 0, SnapshotBytes.CopyOf([])));
            while (result is SnapshotResult.Stored { IsFull: false, NextOffset: var offset } && offset < sent.Id.Bytes)
            {
                int length = (int)Math.Min(3000, sent.Id.Bytes - offset);
                result = Do(new SnapshotRequest.Store(sent.Id, offset, SnapshotBytes.CopyOf(sent.Bytes.AsSpan((int)offset, length))));
                if (offset + length == sent.Id.Bytes) break;
            }

            if (result is not SnapshotResult.Received received) return result;
            Applier.Restore(received.Restore, sent.Id.Last);
            _ = Do(new SnapshotRequest.Keep(sent.Id));
            return result;
        }

        public void Sweep() => _files.Sweep();

        public void Dispose() => _snapshots.Dispose();

        private SnapshotResult? Do(SnapshotRequest request)
        {
            SnapshotResult? last = null;
            for (_work.Add(request); _work.HasWork;) last = _work.Step() ?? last;
            return last;
        }
    }

    /// <summary>A node receives one state and then the next, each with little more free space than its own size.</summary>
    private sealed class Transfer(Sent first, Sent next) : CrashScenario
    {
        private int _taken;

        public override void Play(IDisk disk)
        {
            foreach (Sent sent in (Sent[])[first, next])
            {
                Take(sent, (SimulatedDisk)disk);
                _taken++;
            }
        }

        public override string Recover(SimulatedDisk disk)
        {
            ulong found = Start(disk).Digest;
            Assert.Contains(found, new[] { 0UL, first.Digest, next.Digest }.Skip(_taken).Take(2));
            return $"{found}";
        }

        public override void GoOn(SimulatedDisk disk)
        {
            Take(next, disk);
            Assert.Equal(next.Digest, Start(disk).Digest);
            Assert.DoesNotContain(disk.List(), PageName.IsScratch);
        }

        private static void Take(Sent sent, SimulatedDisk disk)
        {
            using var node = new Receiver(disk);
            node.Sweep();
            long kept = disk.List().Where(static name => !SnapshotName.IsPart(name)).Sum(name => disk.Peek(name).Length);
            disk.CapacityBytes = kept + sent.Id.Bytes + (2 * PageBytes) + 500;
            Assert.False(Assert.IsType<SnapshotResult.Received>(node.Receive(sent)).Restore.KeptAs.IsNone);
        }
    }

    private sealed class Restoring(Sent backup) : CrashScenario
    {
        public override void Play(IDisk disk)
        {
            ((SimulatedDisk)disk).CapacityBytes = backup.Id.Bytes + (3 * PageBytes);
            Restore(backup, (SimulatedDisk)disk);
        }

        public override string Recover(SimulatedDisk disk)
        {
            if (DirectoryChange.FindUnfinished(disk) is not null || disk.List().Count == 0) Play(disk);
            Assert.Equal((backup.Digest, HistoryId.OfBackup(backup.Id)), Start(disk));
            return "all";
        }
    }
}
