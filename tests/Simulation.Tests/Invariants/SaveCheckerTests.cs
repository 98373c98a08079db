using DEngine.Core.Persistence;
using DEngine.Simulation.Invariants.Saves;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Runs;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Each test manipulates the files of real checkpoints as no correct node would.</summary>
public sealed class SaveCheckerTests
{
    private const string Saved = "wait 50ms; c0 put x 1 length 2000; until c0 ok; snapshot n1; wait 100ms";
    private const string SavedTwice = $"{Saved}; c0 put y 2 length 200; until c0 ok; snapshot n1; wait 100ms";
    private const string Emptied =
        $"c0 put z 3; until c0 ok; {Saved}; c0 delete x; until c0 ok; c0 put y 2; until c0 ok; c0 store compactall; until c0 ok; wait 2s";

    private static readonly string Page = PageName.Of(1);

    [Theory]
    [InlineData("sync the page, sync the directory", null)]
    [InlineData("sync the page", "without its")]
    [InlineData("sync the directory", "with only a part of its")]
    public void A_page_is_durable_before_its_checkpoint_gets_its_name(string syncs, string? lost)
    {
        SimulatedDisk saved = new Stage(Saved, "pages 128")[1].Disk;
        string checkpoint = saved.Shown().Single(CheckpointFile.IsSnapshot);
        var watcher = new Watcher();
        using var disk = new SimulatedDisk(watcher);
        watcher.Listening = new PowerCutChecker(N1, disk, new HashSet<long>(), () => 0, new HashSet<string>()).Before;
        foreach (NamedPage page in CheckpointFile.Read(saved, checkpoint).Pages)
            Write(disk, page.File, saved.Peek(page.File), syncs.Contains("page", StringComparison.Ordinal));
        if (syncs.Contains("directory", StringComparison.Ordinal)) disk.SyncDirectory();
        Write(disk, "snapshot-new", saved.Peek(checkpoint), isSynced: true);
        disk.Rename("snapshot-new", checkpoint);

        if (lost is null) disk.SyncDirectory();
        else AssertViolation("CUT", lost, disk.SyncDirectory);
    }

    [Fact]
    public void A_power_loss_must_leave_the_snapshot_on_which_the_log_depends()
    {
        var node = new Stage(SavedTwice, "pages 128")[1];
        string[] checkpoints = [.. node.Disk.Shown().Where(CheckpointFile.IsSnapshot)];
        node.Disk.Delete(checkpoints[0]);
        node.Faults.PowerCuts!.Check();
        node.Disk.Delete(checkpoints[1]);
        AssertViolation("CUT", "its log depends on", node.Faults.PowerCuts.Check);
    }

    [Fact]
    public void The_log_cannot_depend_on_a_superseded_snapshot_whose_deletion_was_lost()
    {
        var node = new Stage(SavedTwice, "pages 128")[1];
        string[] checkpoints = [.. node.Disk.Shown().Where(CheckpointFile.IsSnapshot)];
        node.Disk.Delete(checkpoints[0]);
        FailDirectorySync(node.Disk);
        node.Disk.Delete(checkpoints[1]);
        AssertViolation("CUT", "no snapshot beyond entry 0", node.Faults.PowerCuts!.Check);
    }

    [Fact]
    public void The_newest_checkpoint_needs_its_pages_even_if_its_deletion_was_lost()
    {
        var node = new Stage(SavedTwice, "pages 128")[1];
        node.Disk.Delete(node.Disk.Shown().Last(CheckpointFile.IsSnapshot));
        FailDirectorySync(node.Disk);
        node.Disk.Delete(Page);
        AssertViolation("CUT", "without its", node.Faults.PowerCuts!.Check);
    }

    [Fact]
    public void A_repair_that_is_not_synced_loses_nothing()
    {
        var node = new Stage(SavedTwice, "pages 128")[1];
        string[] checkpoints = [.. node.Disk.Shown().Where(CheckpointFile.IsSnapshot)];
        byte sound = node.Disk.Peek(checkpoints[1])[40];
        node.Disk.FlipBit(checkpoints[1], 40, 0);
        using (IDiskFile file = node.Disk.Open(checkpoints[1])) file.Write(40, [sound]);
        node.Disk.Delete(checkpoints[0]);

        Assert.Null(Record.Exception(node.Faults.PowerCuts!.Check));
    }

    [Fact]
    public void A_checkpoint_that_is_set_aside_keeps_its_pages()
    {
        var node = new Stage(Saved, "pages 128")[1];
        FallbackCheckpointChecker checker = node.Faults.FallbackChecker!;
        string checkpoint = node.Disk.Shown().Single(CheckpointFile.IsSnapshot);
        node.Disk.Rename(checkpoint, Path.ChangeExtension(checkpoint, "damaged"));
        checker.OnStep(mustKeepOlder: false);
        node.Disk.Delete(Page);
        AssertViolation("SPARE", $"has deleted its {Page}", () => checker.OnStep(mustKeepOlder: false));
    }

    [Fact]
    public void An_older_checkpoint_that_is_cheap_to_keep_must_be_kept()
    {
        var node = new Stage(SavedTwice, "pages 128")[1];
        node.Disk.Delete(node.Disk.Shown().First(CheckpointFile.IsSnapshot));
        AssertViolation("SPARE", "keeps no checkpoint before", () => node.Faults.FallbackChecker!.OnStep(mustKeepOlder: true));
    }

    /// <summary>After a failed directory sync, a power loss can bring back a deleted checkpoint without its pages. Their numbers may then be reused.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_older_checkpoint_whose_page_is_gone_may_be_deleted(bool isNumberReused)
    {
        var node = new Stage(SavedTwice, "pages 128")[1];
        node.Disk.Delete(Page);
        if (isNumberReused)
        {
            using IDiskFile other = node.Disk.Create(Page);
            other.Write(0, [1]);
        }

        var afterRestart = new FallbackCheckpointChecker(N1, node.Disk, deadBytesMin: 256);
        node.Faults.FallbackChecker = afterRestart;
        node.Disk.Delete(node.Disk.Shown().First(CheckpointFile.IsSnapshot));

        Assert.Null(Record.Exception(() => afterRestart.OnStep(mustKeepOlder: true)));
    }

    [Fact]
    public void A_node_that_has_lost_its_snapshot_deletes_no_page_before_it_knows_a_leader()
    {
        var node = new Stage($"{Saved}; crash n2; crash n3; disk n1 loses newest snapshot for 10ms; wait 2s", "pages 128, retained-entries 0")[1];
        AssertViolation("SPARE", "before it knows a leader", () => node.Disk.Delete(Page));
    }

    [Fact]
    public void The_log_keeps_the_wanted_entries_before_its_snapshot()
    {
        var stage = new Stage("propose n1 x4; wait 9ms", "retained-entries 2");
        RetainedLogChecker Wanting(int entries) => new(stage.Raft(1), entries, mayDropAll: () => false);
        (RetainedLogChecker two, RetainedLogChecker three) = (Wanting(2), Wanting(3));
        stage[1].SaveSnapshot();
        stage.World.RunUntil(stage.World.Queue.Now + Ms(50));

        two.OnSubmitted(new PersistBatch(), () => stage.World.States);
        AssertViolation("SPARE", "keeps 2 entries", () => three.OnSubmitted(new PersistBatch(), () => stage.World.States));
    }

    [Fact]
    public void Deleted_data_that_still_occupies_pages_is_detected()
    {
        // With larger pages, a node keeps more dead bytes than the checker, which assumes small pages, allows.
        static string? Find(Stage stage) =>
            stage.Pending((world, plan) => DiskSpaceChecker.FindWaste(world, plan with { Pages = plan.Pages with { PageBytes = 128 } }));
        Assert.Null(Find(new Stage(Emptied, "pages 128")));
        AssertViolation("SPACE", "writes no checkpoint", Find(new Stage(Emptied, "pages 4096")));
        AssertViolation("SPACE", "bytes of pages for", Find(new Stage($"{Emptied}; snapshot n1; wait 100ms", "pages 4096")));
    }

    [Fact]
    public void A_backlog_that_no_peer_needs_is_detected()
    {
        var stage = new Stage(Saved, "pages 128");
        Assert.Null(stage.Pending(DiskSpaceChecker.FindWaste));
        stage[1].Disk.Create(PageName.Scratch("backlog", 7)).Dispose();
        AssertViolation("SPACE", "no peer lacks anything", stage.Pending(DiskSpaceChecker.FindWaste));
    }

    /// <summary>Loses the pending directory operations, without notifying the node's checkers.</summary>
    private static void FailDirectorySync(SimulatedDisk disk)
    {
        IDiskFaults? faults = disk.Faults;
        disk.Faults = new FailingDevice();
        Assert.Throws<IOException>(disk.SyncDirectory);
        disk.Faults = faults;
    }

    private static void Write(SimulatedDisk disk, string name, byte[] bytes, bool isSynced)
    {
        using IDiskFile file = disk.Create(name);
        file.Write(0, bytes);
        if (isSynced) file.Sync();
    }

    private sealed class FailingDevice : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) => new(DiskFaultKind.IoError);
    }

    private sealed class Watcher : IDiskFaults
    {
        public delegate void Listener(in DiskOperation operation);

        public Listener? Listening { get; set; }

        public DiskFault Before(in DiskOperation operation)
        {
            Listening?.Invoke(operation);
            return DiskFault.None;
        }
    }
}
