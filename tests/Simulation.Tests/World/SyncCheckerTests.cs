using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.World.Disks;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.World;

public sealed class SyncCheckerTests
{
    private static readonly NodeId Node = new(1);

    [Theory]
    [InlineData("snapshot-1.snap")]
    [InlineData("snapshot-1.damaged")]
    public void Distant_repairs_in_a_complete_snapshot_need_only_one_sync(string file) =>
        Assert.Null(Record.Exception(() => Play([$"Write {file} 10", $"Write {file} 6000", $"Sync {file}"])));

    /// <summary>The operation in brackets is the one that makes the difference.</summary>
    [Theory]
    [InlineData("Write wal.new 0, [Sync wal.new], Rename wal.new", "before it is synced")]
    [InlineData("Rename wal.new, [SyncDirectory], step", "without a sync of the directory")]
    [InlineData("Write identity 0, [Sync identity], Write identity 512", "the other one is not synced")]
    [InlineData("Write hard-state 512, Write hard-state 512, [Sync hard-state], Write hard-state 0", "the other one is not synced")]
    [InlineData("Write hard-state 0, Write wal.log 0, [Sync wal.log], started", "has started, but wal.log")]
    [InlineData("vote, Write hard-state 0, [Sync hard-state], synced", "not in the vote copy")]
    [InlineData("Write snapshot-new 0, Write hard-state 0, [Sync hard-state], finished", "shut down cleanly")]
    [InlineData("scrub, Write wal.log 0, [Sync wal.log], scrubbed", "has repaired")]
    [InlineData("Write snapshot-new 0, Write snapshot-new 100, [Sync snapshot-new], Write snapshot-new 200", "a portion has 150")]
    public void A_missing_sync_is_detected_without_a_power_loss(string operations, string reported)
    {
        string[] steps = operations.Split(", ");
        Play(steps.Select(step => step.Trim('[', ']')));
        Assert.Contains(reported, Assert.Throws<ViolationException>(() => Play(steps.Where(step => step[0] != '['))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_or_a_state_that_stays_open_is_detected()
    {
        var holdings = new ResourceLeakChecker(Node);
        holdings.OnStep(openFiles: 6, deletedAndOpen: null);
        holdings.OnClosed(openFiles: 0);
        holdings.OnIdle();
        holdings.States++;
        Assert.Throws<ViolationException>(() => holdings.OnStep(openFiles: 20, deletedAndOpen: null));
        Assert.Throws<ViolationException>(() => holdings.OnStep(openFiles: 1, deletedAndOpen: "snapshot-new"));
        Assert.Throws<ViolationException>(() => holdings.OnClosed(openFiles: 1));
        Assert.Throws<ViolationException>(holdings.OnIdle);
    }

    private static void Play(IEnumerable<string> steps)
    {
        var checker = new SyncChecker(Node, portionBytes: 150);
        Dictionary<string, Action> reported = new()
        {
            ["step"] = checker.OnStep,
            ["started"] = checker.OnStarted,
            ["vote"] = checker.OnVoteWritten,
            ["synced"] = checker.OnLogSynced,
            ["finished"] = checker.OnLogFinished,
            ["scrub"] = checker.BeginScrub,
            ["scrubbed"] = checker.EndScrub,
        };
        foreach (string[] words in steps.Select(step => step.Split(' ')))
        {
            long offset = words.Length > 2 ? long.Parse(words[2], provider: null) : 0;
            if (reported.TryGetValue(words[0], out Action? report)) report();
            else checker.Before(new DiskOperation(Enum.Parse<DiskOperationKind>(words[0]), 0, words.ElementAtOrDefault(1) ?? "", offset, 100));
        }
    }
}
