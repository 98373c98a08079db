using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>A log belongs to one directory, and is rejected in another before anything is changed (Z4).</summary>
public sealed class LogOwnerTests
{
    private static readonly NodeIdentity One = new(0x1111);
    private static readonly NodeIdentity Other = new(0x2222);

    [Fact]
    public void A_log_of_another_directory_is_rejected_and_left_unchanged()
    {
        SimulatedDisk disk = Written(One);
        Dictionary<string, byte[]> before = Content(disk);
        disk.Faults = new FaultFrom(
            0, new DiskFault(DiskFaultKind.CrashBefore), DiskOperationKind.Write, DiskOperationKind.Create, DiskOperationKind.Delete, DiskOperationKind.Rename);
        var error = Assert.Throws<ForeignStorageException>(() => LogHarness.Open(disk, Of(Other)));
        Assert.Contains(One.ToString(), error.Message, StringComparison.Ordinal);
        Assert.Contains(Other.ToString(), error.Message, StringComparison.Ordinal);
        Assert.Equal(before, Content(disk));
        disk.Faults = null;
        using WriteAheadLog log = LogHarness.Open(disk, Of(One));
        Assert.Equal(One, WriteAheadLog.OwnerOf(disk));
    }

    /// <summary>The files of two directories are mixed: a segment or the hard-state file comes from another directory.</summary>
    [Theory]
    [InlineData("wal-0000000000000002.log")]
    [InlineData("hard-state")]
    public void One_file_of_another_directory_is_enough_to_reject_the_log(string file)
    {
        SimulatedDisk disk = Written(One);
        byte[] foreign = Written(Other).Peek(file);
        disk.Delete(file);
        using (IDiskFile made = disk.Create(file)) made.Write(0, foreign);
        var error = Assert.Throws<ForeignStorageException>(() => LogHarness.Open(disk, Of(One)));
        Assert.Contains(file, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_segment_records_its_owner_including_recycled_ones_and_those_of_later_startups()
    {
        SimulatedDisk disk = Written(One);
        for (int start = 0; start < 3; start++)
        {
            using WriteAheadLog log = LogHarness.Open(disk, Of(One));
            long first = 201 + (100 * start);
            LogHarness.Append(log, term: 1, firstIndex: first, count: 100);
            log.DropBefore(first + 50);
        }

        Assert.All(new SegmentFiles(disk, LogHarness.Tiny).Owners(), found => Assert.Equal(One, found.Owner));
        Assert.True(new SegmentFiles(disk, LogHarness.Tiny).Owners().Count() > 1);
    }

    [Theory]
    [InlineData(HardStateFile.Name)]
    [InlineData(HardStateFile.TemporaryName)]
    public void A_log_of_which_only_the_hard_state_file_is_left_is_rejected_at_every_startup_with_the_same_message(string name)
    {
        var disk = new SimulatedDisk();
        Start(disk, generated: 1, new HardState(5, new NodeId(3)));
        foreach (string segment in disk.List().Where(file => SegmentName.TryParse(file, out _))) disk.Delete(segment);
        if (name != HardStateFile.Name) disk.Rename(HardStateFile.Name, name);
        string first = Assert.Throws<StorageDamagedException>(() => Start(disk, generated: 2)).Message;
        Assert.Contains("shows that this node had a log (term 5, voted for n3", first, StringComparison.Ordinal);
        Assert.Equal(first, Assert.Throws<StorageDamagedException>(() => Start(disk, generated: 3)).Message);
    }

    [Fact]
    public void After_a_crash_at_any_operation_of_the_first_startups_the_log_still_belongs_to_its_directory()
    {
        CrashReport starts = CrashAtEveryOperation.Run(() => new FirstStarts());
        Assert.True(starts.Recoveries > 60, $"{starts}");
    }

    /// <summary>The log and the hard-state file were restored from an earlier time, but the file that counts incarnations was not (Z4).</summary>
    [Theory]
    [InlineData(2, RecoveryReason.Superseded)]
    [InlineData(1, RecoveryReason.None)]
    public void A_log_that_lacks_the_newest_incarnation_is_reported_as_a_stale_copy(uint known, RecoveryReason expected)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog first = LogHarness.Open(disk, Of(One) with { Incarnation = 1 })) LogHarness.Append(first, term: 1, firstIndex: 1, count: 3);
        using SimulatedDisk older = disk.Copy();
        WriteAheadLogOptions later = Of(One) with { Incarnation = 2, LifeKnown = 1 };
        using (WriteAheadLog second = LogHarness.Open(disk, later)) LogHarness.Append(second, term: 1, firstIndex: 4, count: 3);
        using var log = new WriteAheadLog(older, Of(One) with { Incarnation = 3, LifeKnown = known });
        Assert.Equal(expected, log.Open(_ => { }).Recovery);
    }

    /// <summary>Opens the directory and then its log, as a node does at startup.</summary>
    private static DirectoryLife Start(IDisk disk, ulong generated, HardState? vote = null)
    {
        var node = new DirectoryOwner("orders", new NodeId(2));
        DirectoryLife incarnation = DirectoryIdentity.Begin(disk, node, WriteAheadLog.IsIn(disk), () => generated, nonce: (uint)generated);
        using WriteAheadLog log = LogHarness.Open(disk, Of(incarnation.Directory));
        if (vote is null) return incarnation;
        log.Write(new PersistBatch { Ticket = 1, HardState = vote });
        log.Sync();
        return incarnation;
    }

    private sealed class FirstStarts : CrashScenario
    {
        private NodeIdentity _reported;

        public override void Play(IDisk disk)
        {
            _reported = Start(disk, generated: 1).Directory;
            Start(disk, generated: 2);
            Start(disk, generated: 3, new HardState(5, new NodeId(3)));
        }

        public override string Recover(SimulatedDisk disk)
        {
            NodeIdentity found = Start(disk, generated: 4).Directory;
            if (!_reported.IsNone) Assert.Equal(_reported, found);
            return $"{found}";
        }
    }

    private static SimulatedDisk Written(NodeIdentity owner)
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk, Of(owner));
        LogHarness.Append(log, term: 1, firstIndex: 1, count: 200);
        log.Finish();
        return disk;
    }

    private static WriteAheadLogOptions Of(NodeIdentity owner) => LogHarness.Tiny with { Owner = owner };

    private static Dictionary<string, byte[]> Content(SimulatedDisk disk) => disk.Shown().ToDictionary(file => file, disk.Peek);
}
