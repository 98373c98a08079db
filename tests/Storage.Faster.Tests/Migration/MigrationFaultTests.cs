using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Faster.Tests.Migration;

[Trait("Size", "Medium")]
public sealed class MigrationFaultTests
{
    [Theory]
    [InlineData("wal", "cluster")]
    [InlineData("wal", "single")]
    [InlineData("wal", "restored")]
    [InlineData("faster", "cluster")]
    public void A_migration_survives_a_crash_at_every_operation(string log, string set)
    {
        var golden = new GoldenDirectory(log, set);
        string uninterrupted = golden.Start(golden.Load());
        CrashAtEveryOperation.Run(() => new Interrupted(golden, uninterrupted),
            new CrashOptions { Shuffles = 2, CrashesDuringRecovery = false, FoundIsDurable = false });
    }

    [Theory]
    [InlineData("wal")]
    [InlineData("faster")]
    public void A_migration_on_a_full_disk_changes_nothing_and_succeeds_when_there_is_free_space(string log)
    {
        var golden = new GoldenDirectory(log, "cluster");
        SimulatedDisk disk = golden.Load();
        int rejections = 0;
        for (disk.CapacityBytes = disk.UsedBytes; Record.Exception(() => GoldenDirectory.Migrate(disk)) is { } rejection; disk.CapacityBytes += 1024)
        {
            Assert.Contains("Free somewhat more space", Assert.IsType<DiskFullException>(rejection).Message, StringComparison.Ordinal);
            Assert.True(golden.IsUntouched(disk));
            Assert.Equal(golden.Files.Keys, disk.Shown());
            rejections++;
        }

        Assert.True(rejections > 0);
        disk.CapacityBytes = long.MaxValue;
        golden.Start(disk);
    }

    [Theory]
    [InlineData("wal")]
    [InlineData("faster")]
    public void A_flipped_bit_anywhere_either_fails_the_migration_without_changes_or_loses_no_data(string log)
    {
        var golden = new GoldenDirectory(log, "single");
        var withSnapshot = new GoldenDirectory(log, "cluster");
        Assert.True(Flip(golden, golden.Files.Keys) > 0);
        Assert.True(Flip(withSnapshot, [withSnapshot.Files.Keys.Last(name => name.EndsWith(".snap", StringComparison.Ordinal))]) > 0);

        static int Flip(GoldenDirectory golden, IEnumerable<string> files)
        {
            int rejections = 0;
            foreach (string file in files)
            {
                for (int offset = 0; offset < Math.Min(golden.Files[file].Length, 9000); offset += 97)
                {
                    SimulatedDisk disk = golden.Load();
                    disk.FlipBit(file, offset, offset % 8);
                    Exception? rejection = Record.Exception(() => golden.Start(disk));
                    if (rejection is null) continue;
                    Assert.Contains("Its files are unchanged", Assert.IsType<StorageDamagedException>(rejection).Message, StringComparison.Ordinal);
                    disk.FlipBit(file, offset, offset % 8);
                    Assert.True(golden.IsUntouched(disk));
                    rejections++;
                }
            }

            return rejections;
        }
    }

    [Theory]
    [InlineData("wal", "snapshot-")]
    [InlineData("wal", "wal-")]
    [InlineData("faster", "snapshot-")]
    [InlineData("faster", "faster-log")]
    [InlineData("faster", "faster-log.0")]
    [InlineData("faster", "faster-log.commit")]
    public void A_directory_with_missing_files_is_not_migrated(string log, string missing)
    {
        SimulatedDisk disk = new GoldenDirectory(log, "cluster").Load();
        foreach (string name in disk.Shown().Where(name => name.StartsWith(missing, StringComparison.Ordinal))) disk.Delete(name);
        IReadOnlyList<string> before = disk.Shown();
        Assert.Contains("cannot be migrated", Assert.Throws<StorageDamagedException>(() => GoldenDirectory.Migrate(disk)).Message, StringComparison.Ordinal);
        Assert.Equal(before, disk.Shown());
    }

    [Fact]
    public void Another_node_does_not_become_the_owner_of_a_directory()
    {
        var golden = new GoldenDirectory("wal", "cluster");
        SimulatedDisk disk = golden.Load();
        var rejection = Assert.Throws<WrongDirectoryException>(() => GoldenDirectory.Migrate(disk, GoldenDirectory.Owner with { Node = new NodeId(2) }));
        Assert.Equal(GoldenDirectory.Owner, rejection.Found);
        Assert.True(golden.IsUntouched(disk));
        golden.Start(disk);
    }

    private sealed class Interrupted(GoldenDirectory golden, string uninterrupted) : CrashScenario
    {
        public override void Play(IDisk disk) => GoldenDirectory.Migrate(golden.Load((SimulatedDisk)disk));

        public override string Recover(SimulatedDisk disk)
        {
            // The old release reads the identity file first, and rejects one that it cannot read. If the file were missing, it would continue.
            bool isRejectedByOldRelease = disk.Shown().Contains(DirectoryIdentity.FileName)
                && disk.Peek(DirectoryIdentity.FileName).AsSpan().IndexOf("DENGIID1"u8) < 0;
            Assert.True(isRejectedByOldRelease || golden.IsUntouched(disk));
            Assert.Equal(uninterrupted, golden.Start(disk));
            return uninterrupted;
        }
    }
}
