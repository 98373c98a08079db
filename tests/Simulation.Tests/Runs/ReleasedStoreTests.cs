using DEngine.Protocol.Messages;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>
/// A follower with a memory budget decides itself when to load a snapshot from the leader. If its own store is large, it first releases that
/// store to free the memory.
/// </summary>
public sealed class ReleasedStoreTests
{
    private const string Settings = "pages 256, step-limits KeptStoreBytes=1, retained-entries 0, log-bytes 400, history-bytes 1, history-age-min 1ms";

    private static readonly string Released = "c0 put y 0; until c0 ok; wait 1s; crash n3; "
        + $"{Puts(12, bytes: 300, key: "x")}; wait 3s; maybe snapshot n1; wait 100ms; restart n3; until run has ReleasedStores 1 within 2s";

    [Fact]
    public void A_node_that_has_lost_its_snapshot_installs_that_of_the_leader()
    {
        var stage = new Stage(
            $"{Puts(25, bytes: 1500)}; wait 200ms",
            "snapshot-entries 10, retained-entries 0, segment 4096, budget 67108864, budget-data 67108864");

        stage.Then("disk n2 loses newest snapshot for 1ms; until n2 recovering; wait 3s");

        Assert.False(stage.Raft(2).IsRecovering);
    }

    [Fact]
    public void A_request_for_a_full_backup_waits_while_the_store_is_released()
    {
        var stage = new Stage("wait 1s", $"{Settings}, forming yes, archive yes");
        var tip = stage.Node(1).Archive!.Writer.Progress.Tip!.Value;
        stage.Then($"{Released}; disk n3 hangs in snapshots");

        // This is the notice of a leader whose archive has been unavailable since the follower went down.
        stage.Node(3).Archive!.OnNotice(N1, new ArchiveNotice(stage.Raft(1).Term, tip.History, tip.Point, tip.Point.Index));

        Assert.True(stage.Node(3).IsStoreReleased);
        Assert.Null(stage.Node(3).Archive!.Writer.TryBeginFull(stage[3].Now));
    }
}
