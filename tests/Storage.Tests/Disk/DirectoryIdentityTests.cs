using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Disk;

/// <summary>
/// A data directory's identity is created once, exists as long as its log, and is never that of another directory (Z4). Each startup is a new
/// incarnation (Z8).
/// </summary>
public sealed class DirectoryIdentityTests
{
    private static readonly DirectoryOwner Owner = new("orders", new NodeId(2));

    [Fact]
    public void An_identity_file_between_two_renames_is_left_unchanged_if_it_belongs_to_another_node()
    {
        using var disk = new SimulatedDisk();
        Begin(disk, 7, hasLog: false);
        disk.Rename("identity", "identity.again");
        Assert.Throws<WrongDirectoryException>(() => DirectoryIdentity.Begin(disk, Owner with { Node = new NodeId(99) }, true, () => 8, 1));
        Assert.Equal(["identity.again"], disk.List());
        Assert.Equal(2u, Begin(disk, 8).Incarnation.Starts);
    }

    [Fact]
    public void The_identity_is_generated_once_and_every_startup_is_counted()
    {
        var disk = new SimulatedDisk();
        Assert.Equal(new DirectoryLife(new NodeIdentity(7), new Incarnation(1, 100)), Begin(disk, 7, 100, hasLog: false));
        Assert.Equal(new DirectoryLife(new NodeIdentity(7), new Incarnation(2, 200), new PastLives(100)), Begin(disk, 8, 200));
        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.LoseEverything);
        Assert.Equal(new DirectoryLife(new NodeIdentity(7), new Incarnation(3, 300), new PastLives(200, 100)), Begin(disk, 8, 300));
        disk.Erase();
        Assert.Equal(new DirectoryLife(new NodeIdentity(8), new Incarnation(1, 400)), Begin(disk, 8, 400, hasLog: false));
        Assert.Equal(new NodeIdentity(1), Begin(new SimulatedDisk(), 0, hasLog: false).Directory);
    }

    /// <summary>
    /// The file stores how long the node does not vote for others after it has heard from its leader. If a startup ends before it has waited
    /// for that period, the stored value stays unchanged, so the next startup still has to wait for it (R3).
    /// </summary>
    [Fact]
    public void The_identity_file_stores_how_long_the_node_protected_a_leader()
    {
        var disk = new SimulatedDisk();
        Assert.Equal(0U, Begin(disk, 7, hasLog: false).ProtectedMs);
        DirectoryIdentity.OnLogOpened(disk, protectsMs: 5000);
        Assert.Equal(5000U, Begin(disk, 7).ProtectedMs);
        Assert.Equal(5000U, Begin(disk, 7).ProtectedMs);
        DirectoryIdentity.OnLogOpened(disk, protectsMs: 400);
        Assert.Equal(400U, Begin(disk, 7).ProtectedMs);
    }

    [Fact]
    public void A_directory_that_has_lost_its_log_gets_a_new_identity()
    {
        var disk = new SimulatedDisk();
        Begin(disk, 7, hasLog: false);
        var log = new WriteAheadLog(disk, new WriteAheadLogOptions());
        log.Open(_ => { });
        log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, 1)));
        log.Sync();
        log.Dispose();
        Assert.True(WriteAheadLog.IsIn(disk));
        Assert.Equal(7UL, Begin(disk, 8, hasLog: WriteAheadLog.IsIn(disk)).Directory.Value);

        foreach (string name in disk.List().Where(name => name != DirectoryIdentity.FileName)) disk.Delete(name);
        Assert.False(WriteAheadLog.IsIn(disk));
        Assert.Equal(new DirectoryLife(new NodeIdentity(9), new Incarnation(1, 5)), Begin(disk, 9, 5, hasLog: WriteAheadLog.IsIn(disk)));
    }

    [Theory]
    [InlineData("orders", 3, true)]
    [InlineData("orders", 3, false)]
    [InlineData("bills", 2, true)]
    public void The_directory_of_another_node_or_cluster_is_rejected_and_left_unchanged(string cluster, uint node, bool hasLog)
    {
        var disk = new SimulatedDisk();
        Begin(disk, 7, hasLog: false);
        byte[] before = disk.Peek(DirectoryIdentity.FileName);
        var other = new DirectoryOwner(cluster, new NodeId(node));
        var rejected = Assert.Throws<WrongDirectoryException>(() => DirectoryIdentity.Begin(disk, other, hasLog, () => 8, 1));
        Assert.Equal((Owner, other), (rejected.Found, rejected.Expected));
        Assert.Contains("node 2 of cluster \"orders\"", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Peek(DirectoryIdentity.FileName));
    }

    [Fact]
    public void A_log_without_its_identity_file_is_rejected()
    {
        var disk = new SimulatedDisk();
        var rejected = Assert.Throws<StorageDamagedException>(() => Begin(disk, 7));
        Assert.Contains("is missing", rejected.Message, StringComparison.Ordinal);
        Assert.Matches("If the other members have a leader.*dengine reset.*there are no other members, do not empty the directory", rejected.Message);
        Assert.Empty(disk.List());
    }

    [Fact]
    public void After_a_crash_at_any_operation_the_reported_identity_is_kept_and_no_incarnation_is_reused()
    {
        CrashReport birth = CrashAtEveryOperation.Run(() => new RestartScenario(starts: 1));
        Assert.True(birth.Recoveries > 20, $"{birth}");
        CrashReport incarnations = CrashAtEveryOperation.Run(() => new RestartScenario(starts: 3));
        Assert.True(incarnations.Recoveries > 60, $"{incarnations}");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void One_corrupted_copy_is_repaired_and_two_are_reported(int copy)
    {
        var disk = new SimulatedDisk();
        Assert.False(Begin(disk, 7, 1, hasLog: false).IsRepaired);
        for (uint bit = 9; bit < 8 * IdentityRecordBytes; bit += 61)
        {
            disk.FlipBit(DirectoryIdentity.FileName, (copy * IdentityRecordBytes) + (bit / 8), (int)bit % 8);
            DirectoryLife found = Begin(disk, 8, bit);
            Assert.Equal((7UL, true), (found.Directory.Value, found.IsRepaired));
            DirectoryLife next = Begin(disk, 8, bit);
            Assert.Equal((found.Incarnation.Starts + 1, false), (next.Incarnation.Starts, next.IsRepaired));
        }

        disk.FlipBit(DirectoryIdentity.FileName, 9, 3);
        disk.FlipBit(DirectoryIdentity.FileName, IdentityRecordBytes + 17, 3);
        var corrupted = Assert.Throws<StorageDamagedException>(() => Begin(disk, 8));
        Assert.Contains("cannot be read", corrupted.Message, StringComparison.Ordinal);

        // Without a log, the corrupted identity identifies no data, so it can be replaced.
        Assert.Equal(8UL, Begin(disk, 8, hasLog: false).Directory.Value);
    }

    [Fact]
    public void A_full_disk_leaves_no_partial_identity_file_and_does_not_prevent_the_next_incarnation()
    {
        var disk = new SimulatedDisk { CapacityBytes = 16 };
        Assert.Throws<DiskFullException>(() => Begin(disk, 7, hasLog: false));
        Assert.Empty(disk.List());
        disk.CapacityBytes = long.MaxValue;
        Begin(disk, 8, hasLog: false);
        disk.CapacityBytes = 0;
        Assert.Equal(2U, Begin(disk, 9).Incarnation.Starts);
    }

    private const int IdentityRecordBytes = 512;

    private static DirectoryLife Begin(IDisk disk, ulong generated, uint nonce = 1, bool hasLog = true) =>
        DirectoryIdentity.Begin(disk, Owner, hasLog, () => generated, nonce);

    /// <summary>An incarnation counts as reported once its startup has returned. A later incarnation must continue from it.</summary>
    private sealed class RestartScenario(int starts) : CrashScenario
    {
        private DirectoryLife _reported;

        public override void Play(IDisk disk)
        {
            for (uint i = 0; i < starts; i++) _reported = Begin(disk, 7, 100 + i, hasLog: i > 0);
        }

        public override string Recover(SimulatedDisk disk)
        {
            DirectoryLife found = Begin(disk, 8, 200, hasLog: !_reported.Directory.IsNone);
            if (_reported.Directory.IsNone) return "born again";
            Assert.Equal(_reported.Directory, found.Directory);
            Assert.True(new DirectoryStamp(found.Directory, found.Incarnation, HistoryId.None, found.Past).Continues(_reported.Incarnation),
                $"{found.Incarnation} after {_reported.Incarnation}");
            Assert.NotEqual(_reported.Incarnation, found.Incarnation);
            return $"{found.Directory}";
        }
    }
}
