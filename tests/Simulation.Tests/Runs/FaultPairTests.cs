using DEngine.Core.Nodes;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>Runs with two lasting faults, and the cases that such runs have found.</summary>
[Trait("Size", "Medium")]
public sealed class FaultPairTests
{
    private const string Store = "forming yes, keys 40, longest-value 400, snapshot-entries 10, retained-entries 0";

    [Theory]
    [InlineData("nodes 5, pages 512, hardship lost-disk and member-down", 1, 0)]
    [InlineData("nodes 5, pages 512, scrub yes, hardship corrupted-state and lost-disk", 0, 1)]
    [InlineData("nodes 3, pages 512, scrub yes, hardship member-down and corrupted-state", 1, 1)]
    [InlineData("nodes 5, hardship member-down and corrupted-state", 1, 1)]
    public void The_cluster_recovers_from_two_lasting_faults(string settings, int down, int corrupted)
    {
        string injected = $"expect run has MembersKeptDown {down} and run has CorruptedMembers {corrupted}";
        Assert.Equal("passed", ScenarioRunner.Run("pair", $"{Store}, {settings}\nwait 1s\nfinish\n{injected}").Run.Describe());
    }

    [Fact]
    public void A_generated_pair_passes_and_can_be_replayed_as_a_scenario()
    {
        RunPlan plan = Enumerable.Range(1, 500).Select(seed => RunPlan.Draw((ulong)seed))
            .First(generated => generated is { LastingFault: LastingFault.MemberDown | LastingFault.CorruptedState, BackgroundFaultCount: > 0 });
        var recording = new RunScript();
        RunResult run = Simulator.Run(plan, new RunOptions { Recording = recording });
        Assert.Equal("passed", run.Describe());
        Assert.Equal(run.Summary, ScenarioRunner.Run("replay", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    [Fact]
    public void Slow_commands_cannot_be_combined() =>
        Assert.Throws<ScenarioSyntaxException>(() => ScenarioParser.Read("pair", "hardship slow-commands and member-down\nfinish"));

    [Theory]
    [InlineData("", false, "no write has succeeded")]
    [InlineData("isolate n3; c0 put a 1 via n1; until c0 ok", true, "n3 has not applied")]
    public void A_healthy_quorum_that_makes_no_progress_is_detected(string lines, bool isAcknowledged, string reason)
    {
        var stage = new Stage(lines);
        var progress = new QuorumProgressChecker(stage.World, stage.Plan, new MemberFaults(stage.World, stage.Plan), limit: Ms(100));
        progress.OnWrite(isAcknowledged);
        stage.Then("wait 200ms");
        AssertViolation("OUT", reason, () => progress.OnWrite(isAcknowledged));
    }

    /// <summary>If the leader fails now and the snapshot is put back, these segments may hold the only copy of committed entries.</summary>
    [Fact]
    public void A_node_that_has_lost_its_snapshot_keeps_its_log_until_a_leader_sends_data()
    {
        var stage = new Stage(
            $"{Puts(25, bytes: 1500)}; wait 200ms; drop n1>n2 AppendRequest; drop n1>n2 SnapshotChunk",
            "snapshot-entries 10, retained-entries 0, segment 4096");
        string[] segments = [.. stage[2].Disk.Shown().Where(name => name.EndsWith(".log", StringComparison.Ordinal))];

        stage.Then("disk n2 loses newest snapshot for 1ms; until n2 recovering; wait 500ms");
        Assert.Equal(N1, stage.Raft(2).Leader);
        Assert.Empty(segments.Except(stage[2].Disk.Shown()));

        stage.Then("pass n1>n2; wait 3s");
        Assert.False(stage.Raft(2).IsRecovering);
    }

    /// <summary>The node cannot store the new term, so it cannot respond to heartbeats, and the leader's only probe is lost.</summary>
    [Fact]
    public void A_replacement_whose_disk_is_full_asks_for_space_after_a_change_of_leader()
    {
        var stage = new Stage(Puts(40, bytes: 3000), "forming yes, snapshot-entries 1000, segment 4096");
        stage.Then("wipe n2 for 1ms; wait 10ms; disk n2 full but 40000; replace n2; until run has FullDisks 1");
        stage.Then("isolate n2; transfer n1 to n3; until n3 leads; wait 100ms; heal; wait 10s");
        Assert.Equal(Advice.FreeDiskSpace, stage[2].Health.Advice);
    }
}
