using System.Runtime.CompilerServices;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Identity;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Tests;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Faster.Tests;

/// <summary>A directory with files that are missing, foreign or outdated is never accepted as complete (D10, Z4).</summary>
public sealed class LostPartsTests
{
    private const string CommitFileName = "faster-log.commit";

    private static readonly NodeIdentity One = new(0x1111);
    private static readonly NodeIdentity Other = new(0x2222);

    /// <summary>Runs with entries after the snapshot, and without any.</summary>
    [Theory]
    [InlineData(false, 51)]
    [InlineData(false, 41)]
    [InlineData(true, 51)]
    [InlineData(true, 41)]
    public void A_node_whose_log_depends_on_a_missing_snapshot_reports_lost_entries_at_every_startup(bool isFaster, long neededFrom)
    {
        using var disk = new SimulatedDisk();
        using (ILogStorage log = Make())
        {
            log.Open(_ => { });
            PersistBatch batch = FasterLogHarness.Batch(term: 3, first: 1, count: 50, payloadBytes: 10);
            batch.HardState = new HardState(3, new NodeId(1));
            log.Write(batch);
            log.Sync();
            log.Write(new PersistBatch { Ticket = 2, DropBefore = neededFrom });
            log.Sync();
        }

        for (int start = 0; start < 3; start++)
        {
            using ILogStorage log = Make();
            NodeRecovery found = Read(log, disk);
            Assert.Equal(LogPosition.Origin, found.Log.Last);
            Assert.Equal(RecoveryReason.Damaged, found.Storage.Recovery);
            Assert.Equal(new HardState(3, new NodeId(1)), found.HardState);
        }

        // A leader sends all entries again.
        using (ILogStorage log = Make())
        {
            Read(log, disk);
            PersistBatch healing = FasterLogHarness.Batch(term: 4, first: 1, count: 60, payloadBytes: 10);
            healing.Recovery = RecoveryReason.None;
            log.Write(healing);
            log.Sync();
        }

        using ILogStorage healed = Make();
        NodeRecovery intact = Read(healed, disk);
        Assert.Equal((new LogPosition(4, 60), RecoveryReason.None), (intact.Log.Last, intact.Storage.Recovery));

        ILogStorage Make() => isFaster ? new FasterLogStorage(disk, FasterLogHarness.Tiny) : new WriteAheadLog(disk);
    }

    [Theory]
    [InlineData(CommitFileName)]
    [InlineData("faster-log.commit.again")]
    public void A_log_of_another_directory_is_rejected_and_left_unchanged(string name)
    {
        using var disk = new SimulatedDisk();
        using (FasterLogStorage log = FasterLogHarness.Open(disk, Of(One)))
        {
            log.Write(FasterLogHarness.Batch(term: 1, first: 1, count: 20, payloadBytes: 100));
            log.Sync();
        }

        if (name != CommitFileName) disk.Rename(CommitFileName, name);
        Dictionary<string, byte[]> before = disk.Shown().ToDictionary(file => file, disk.Peek);
        var recorder = new OperationRecorder();
        disk.Faults = recorder;
        var error = Assert.Throws<ForeignStorageException>(() => FasterLogHarness.Open(disk, Of(Other)));
        Assert.Contains(One.ToString(), error.Message, StringComparison.Ordinal);
        Assert.Contains(Other.ToString(), error.Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Shown().ToDictionary(file => file, disk.Peek));
        Assert.DoesNotContain(recorder.Operations, operation => operation.IsMutation);

        // Opening the log without an owner does not clear the stored owner.
        disk.Faults = null;
        FasterLogHarness.Open(disk).Dispose();
        Assert.Throws<ForeignStorageException>(() => FasterLogHarness.Open(disk, Of(Other)));
        FasterLogHarness.Open(disk, Of(One)).Dispose();
    }

    /// <summary>The previous commit is still valid, but falling back to it would forget a vote that was stored with the newest one.</summary>
    [Fact]
    public void A_commit_with_no_readable_copy_is_corruption_and_a_single_corrupted_copy_is_repaired()
    {
        using SimulatedDisk disk = FasterLogHarness.MakeDisk(out LogState expected);
        for (int places = 1; places < 16; places++)
        {
            using SimulatedDisk corrupted = disk.Copy();
            for (int place = 0; place < 4; place++)
            {
                if ((places >> place & 1) == 1) corrupted.Poke(CommitFileName, place * 4096, new byte[512]);
            }

            if ((places & places >> 2) != 0)
            {
                Assert.Throws<StorageDamagedException>(() => FasterLogHarness.Recover(corrupted));
                continue;
            }

            foreach (int repairs in (ReadOnlySpan<int>)[int.PopCount(places), 0])
            {
                using var log = new FasterLogStorage(corrupted, FasterLogHarness.Tiny);
                LogRecovery found = log.Open(_ => { });
                Assert.Equal((expected.HardState, repairs), (found.HardState, found.Repairs));
            }
        }
    }

    /// <summary>
    /// This FASTER log was written before the owner and the dropped prefix were stored. The first directory to open it becomes its owner.
    /// </summary>
    [Fact]
    public void A_log_that_an_earlier_version_wrote_is_opened_and_belongs_to_its_directory_from_then_on()
    {
        using var copy = new TemporaryDirectory();
        foreach (string file in Directory.GetFiles(Path.Combine(Path.GetDirectoryName(Here())!, "..", "corpus", "data", "0.1", "faster-without-owner")))
            File.Copy(file, Path.Combine(copy.Path, Path.GetFileName(file)));
        using var disk = new RealDisk(copy.Path);
        for (uint incarnation = 4; incarnation < 6; incarnation++)
        {
            using var log = new FasterLogStorage(disk, Of(One) with { Incarnation = incarnation, LifeKnown = incarnation - 1 });
            var entries = new List<long>();
            LogRecovery found = log.Open(entry => entries.Add(entry.Index));
            Assert.Equal(Enumerable.Range(26, 14).Select(index => (long)index), entries);
            Assert.Equal((new HardState(5, NodeId.None), new LogPosition(5, 39)), (found.HardState, found.LastPosition));
            Assert.Equal((RecoveryReason.None, 26, 0), (found.Recovery, found.DroppedBefore, found.Repairs));
        }

        Assert.Throws<ForeignStorageException>(() => FasterLogHarness.Open(disk, Of(Other)));
    }

    [Fact]
    public void After_a_crash_at_any_operation_of_the_first_startups_the_log_still_belongs_to_its_directory()
    {
        CrashReport starts = CrashAtEveryOperation.Run(() => new FirstStarts(), new CrashOptions { Shuffles = TestSize.Of(1, new CrashOptions().Shuffles) });
        Assert.True(starts.Recoveries > 60, $"{starts}");
    }

    /// <summary>Opens the directory and then its log, as a node does at startup.</summary>
    private static NodeIdentity Start(IDisk disk, ulong generated, HardState? vote = null)
    {
        var node = new DirectoryOwner("orders", new NodeId(2));
        DirectoryLife incarnation = DirectoryIdentity.Begin(disk, node, FasterLogStorage.IsIn(disk), () => generated, nonce: (uint)generated);
        using FasterLogStorage log =
            FasterLogHarness.Open(disk, Of(incarnation.Directory) with { Incarnation = incarnation.Incarnation.Starts, LifeKnown = incarnation.InLog });
        DirectoryIdentity.OnLogOpened(disk);
        if (vote is null) return incarnation.Directory;
        log.Write(new PersistBatch { Ticket = 1, HardState = vote });
        log.Sync();
        return incarnation.Directory;
    }

    private sealed class FirstStarts : CrashScenario
    {
        private NodeIdentity _reported;

        public override void Play(IDisk disk)
        {
            _reported = Start(disk, generated: 1);
            Start(disk, generated: 2);
            Start(disk, generated: 3, new HardState(5, new NodeId(3)));
        }

        public override string Recover(SimulatedDisk disk)
        {
            NodeIdentity found = Start(disk, generated: 4);
            if (!_reported.IsNone) Assert.Equal(_reported, found);
            return $"{found}";
        }
    }

    private static string Here([CallerFilePath] string path = "") => path;

    private static FasterLogOptions Of(NodeIdentity owner) => FasterLogHarness.Tiny with { Owner = owner };

    private static NodeRecovery Read(ILogStorage log, SimulatedDisk disk) =>
        NodeRecovery.Read(log, new SnapshotFiles(disk), new KeyValueStore(), new SessionOptions());
}
