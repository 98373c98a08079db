using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Tests.Snapshots.Files;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Directories;

/// <summary>Runs restore, recover and reset with a fault at each disk operation, and with a second fault while the command is retried.</summary>
[Trait("Size", "Medium")]
public sealed class InterruptedChangeTests : SnapshotDirectory
{
    private const string Kept = "kept-", Note = "the log is cut";

    private static readonly string[] OwnFiles = ["identity.pem", "node.toml", "snapshot-monday.snap", "wal-notes.txt"];

    /// <summary>The old snapshot and the old page have the same names as the files that a recover creates.</summary>
    private static readonly string[] OldFiles =
        ["hard-state", "identity", "snapshot-0000000000000001.page", "snapshot-000000000000000a-0000000000000003.snap", "wal-0000000000000001.log"];

    private static readonly string[] NewPages = ["snapshot-0000000000000001.page", "snapshot-0000000000000002.page"];

    private readonly byte[] _backup;
    private readonly SnapshotId _id;

    public InterruptedChangeTests() => _backup = Encode(new LogPosition(3, 10), [(SnapshotSection.State, new byte[100_000])], out _id);

    public static TheoryData<string, DiskFaultKind> Cases { get; } = AllCases();

    [Theory]
    [MemberData(nameof(Cases))]
    public void An_interrupted_change_leaves_the_old_files_the_new_files_or_a_rejected_startup_and_can_be_retried(string command, DiskFaultKind kind)
    {
        ChangeKind change = Enum.Parse<ChangeKind>(command);
        string before = Contents(Prepare(change));
        SimulatedDisk undisturbed = Prepare(change);
        Run(change, undisturbed);
        string after = Contents(undisturbed);
        Assert.Equal(change == ChangeKind.Reset ? [] : [_backup], undisturbed.List().Where(name => name == OldFiles[3]).Select(undisturbed.Peek));
        Assert.Equal(change == ChangeKind.Recover ? [.. OldFiles.Select(name => Kept + name), .. NewPages] : [],
            undisturbed.List().Except([.. OwnFiles, OldFiles[3]]));
        Assert.Subset(undisturbed.List().ToHashSet(), OwnFiles.ToHashSet());

        int rejections = 0;
        var random = new DeterministicRandom(1);
        for (int first = 0; ; first++)
        {
            for (int round = 0; round < 24; round++)
            {
                SimulatedDisk disk = Prepare(change);
                if (!RunWithFault(change, disk, first, kind, ref random))
                {
                    Assert.True(rejections > 0, "no fault has left an unfinished change");
                    return;
                }

                if (!IsComplete(disk)) _ = RunWithFault(change, disk, (int)(random.NextUInt64() % 40), kind, ref random);
                if (!IsComplete(disk)) Run(change, disk);
                LogHarness.LoseEverythingUnsynced(disk);
                if (DirectoryChange.FindUnfinished(disk) is not null) Run(change, disk);
                Assert.Equal(after, Contents(disk));
            }
        }

        // Treats the directory as a startup would.
        bool IsComplete(SimulatedDisk disk)
        {
            if (DirectoryChange.FindUnfinished(disk) is { } unfinished)
            {
                Assert.Equal(change, unfinished);
                rejections++;
                return false;
            }

            SimulatedDisk started = disk.Copy();
            DirectoryChange.DeleteStaged(started);
            Assert.Contains(Contents(started), new[] { before, after });
            return Contents(started) == after;
        }
    }

    [Theory]
    [InlineData("Restore")]
    [InlineData("Recover")]
    public void A_change_that_does_not_fit_on_the_disk_leaves_the_directory_unchanged(string command)
    {
        ChangeKind change = Enum.Parse<ChangeKind>(command);
        SimulatedDisk disk = Prepare(change);
        string before = Contents(disk);
        disk.CapacityBytes = disk.UsedBytes + (_backup.Length / 2);
        Assert.ThrowsAny<IOException>(() => Run(change, disk));
        Assert.Equal(before, Contents(disk));
    }

    [Theory]
    [InlineData("snapshot-000000000000000a-0000000000000003-0000000000001000-0badcafe.part")]
    [InlineData("snapshot-new")]
    [InlineData("values.scratch")]
    public void A_restore_that_an_earlier_release_left_without_a_marker_counts_as_unfinished_and_can_be_repeated(string leftover)
    {
        SimulatedDisk disk = DiskWith([leftover]);
        Assert.Equal(ChangeKind.Restore, DirectoryChange.FindUnfinished(disk));

        // A failed retry must not leave the directory looking empty.
        Assert.Throws<InvalidDataException>(() => BackupRestore.Restore(new MemoryStream(_backup[..100]), _id, disk, "db", new PieceCounter()));
        Assert.Equal(ChangeKind.Restore, DirectoryChange.FindUnfinished(disk));
        Run(ChangeKind.Restore, disk);
        Assert.Equal(_backup, disk.Peek(Assert.Single(disk.List())));
    }

    [Fact]
    public void A_restore_does_not_overwrite_a_node_that_an_earlier_release_ran_despite_the_unfinished_restore_marker()
    {
        string[] files = ["identity", "unfinished-restore", "wal-0000000000000001.log"];
        SimulatedDisk disk = DiskWith(files);

        Assert.Null(DirectoryChange.FindUnfinished(disk));
        Assert.Throws<IOException>(() => Run(ChangeKind.Restore, disk));
        Assert.Equal(files, disk.List().Order(StringComparer.Ordinal));
    }

    private static TheoryData<string, DiskFaultKind> AllCases()
    {
        TheoryData<string, DiskFaultKind> cases = [];
        foreach (string command in Enum.GetNames<ChangeKind>())
        {
            foreach (DiskFaultKind kind in new[] { DiskFaultKind.CrashBefore, DiskFaultKind.CrashDuring, DiskFaultKind.CrashAfter, DiskFaultKind.Full })
                cases.Add(command, kind);
        }

        return cases;
    }

    private static SimulatedDisk Prepare(ChangeKind change) => DiskWith(change == ChangeKind.Restore ? OwnFiles : [.. OwnFiles, .. OldFiles]);

    private static SimulatedDisk DiskWith(string[] names)
    {
        var disk = new SimulatedDisk();
        foreach (string name in names)
        {
            using IDiskFile file = disk.Create(name);
            file.Write(0, System.Text.Encoding.UTF8.GetBytes(name));
            file.Sync();
        }

        disk.SyncDirectory();
        return disk;
    }

    private static string Contents(SimulatedDisk disk) => string.Join('\n', disk.Shown().Select(name => $"{name} {Crc32C.Compute(disk.Peek(name))}"));

    /// <returns>False if the command ended before it reached the faulty operation.</returns>
    private bool RunWithFault(ChangeKind change, SimulatedDisk disk, int operation, DiskFaultKind kind, ref DeterministicRandom random)
    {
        var fault = new OneFault(operation, kind);
        disk.Faults = fault;
        Assert.True(Record.Exception(() => Run(change, disk)) is null or IOException or SimulatedCrashException);
        disk.Faults = null;
        if (kind != DiskFaultKind.Full && random.Chance(0.7)) disk.PowerLoss(ref random, PowerLossPolicy.Shuffle);
        else disk.ProcessCrash();
        return fault.HasStruck;
    }

    private void Run(ChangeKind change, SimulatedDisk disk)
    {
        using var source = new MemoryStream(_backup);
        if (change == ChangeKind.Restore) BackupRestore.Restore(source, _id, disk, "db", new PieceCounter());
        if (change == ChangeKind.Reset) DirectoryChange.Reset(disk);
        if (change != ChangeKind.Recover) return;
        if (DirectoryChange.FindUnfinished(disk) is null)
        {
            DirectoryChange.BeginRecover(disk, staged =>
            {
                BackupRestore.Write(source, _id, staged, new PieceCounter());
                foreach (string page in NewPages)
                {
                    using IDiskFile file = staged.Create(page);
                    file.Write(0, "new"u8);
                    file.Sync();
                }

                return Note;
            });
        }

        Assert.Equal(Note, DirectoryChange.FinishRecover(disk, names =>
        {
            foreach (string name in names) disk.Rename(name, Kept + name);
        }));
    }

    private sealed class OneFault(int at, DiskFaultKind kind) : IDiskFaults
    {
        private int _seen;

        public bool HasStruck => _seen > at;

        public DiskFault Before(in DiskOperation operation) => _seen++ == at ? new DiskFault(kind, KeptBytes: 7) : DiskFault.None;
    }
}
