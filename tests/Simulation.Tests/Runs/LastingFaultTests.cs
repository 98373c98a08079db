using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Tests.Invariants;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class LastingFaultTests
{
    private const string Store = "forming yes, pages 512, keys 40, longest-value 400, snapshot-entries 10, retained-entries 0";

    /// <summary>
    /// The seeds select slow reads, full disks, missing pages, low-bandwidth links, failing reads, snapshots that are saved during a transfer, and
    /// a smaller disk. Release 0.3.0 failed the first four.
    /// </summary>
    [Theory]
    [InlineData(25)]
    [InlineData(43)]
    [InlineData(61)]
    [InlineData(79)]
    [InlineData(97)]
    [InlineData(115)]
    [InlineData(133)]
    public void An_operator_who_follows_the_advice_gets_the_cluster_back(ulong seed)
    {
        RunPlan plan = RunPlan.Draw(seed);
        Assert.NotEqual(LastingFault.None, plan.LastingFault);
        Assert.Equal("passed", Simulator.Run(plan).Describe());
    }

    /// <summary>The follower is cut off while the others delete and compact.</summary>
    [Fact]
    public void A_follower_with_a_full_disk_that_has_missed_the_deletions_recovers_through_a_replacement() =>
        Assert.Equal("passed", Simulator.Run(10123).Describe());

    /// <summary>Two voters have halted on one command, a third is wiped, and the fourth needs many election timeouts to receive the state.</summary>
    [Fact]
    public void Halted_nodes_keep_their_leader_until_the_member_that_a_commit_needs_has_its_state() =>
        Assert.Equal("passed", Simulator.Run(RunPlan.Draw(51963)).Describe());

    /// <summary>The leader saves two new snapshots before the follower confirms the first chunk of the transfer.</summary>
    [Fact]
    public void A_snapshot_transfer_on_a_slow_link_is_not_restarted_by_newer_snapshots() =>
        Assert.Equal("passed", Simulator.Run(RunPlan.Draw(367) with { BackgroundFaultCount = 0 }).Describe());

    [Fact]
    public void A_generated_lasting_fault_can_be_written_as_a_scenario_and_replayed()
    {
        RunPlan plan = Enumerable.Range(1, 200).Select(seed => RunPlan.Draw((ulong)seed))
            .First(generated => generated.LastingFault == LastingFault.MissingPages);
        var recording = new RunScript();
        RunResult run = Simulator.Run(plan, new RunOptions { Recording = recording });
        Assert.Equal(run.Summary, ScenarioRunner.Run("replay", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    [Fact]
    public void A_node_that_does_not_come_back_is_detected() =>
        AssertViolation("OUT", "does not serve again", Run("hardship lost-disk", "finish leaving n3 Down").Reason);

    [Fact]
    public void A_transfer_that_sends_too_much_is_detected()
    {
        Assert.Equal("passed", Run("hardship lost-disk", "finish").Describe());
        AssertViolation("PRICE", "bytes were sent", Run("hardship lost-disk, snapshot-chunk 16", "finish").Reason);
    }

    [Fact]
    public void A_lost_value_is_detected()
    {
        var stage = new Stage();
        var values = new AcknowledgedValues(stage.World, stage.Plan);
        Assert.True(values.Put());
        Assert.Null(values.FindUnreadable());

        stage.World.Perform(new OperationStep(0, 1, ClientFunction.Delete, stage.World.Clients[0].Latest!.Key));
        stage.World.RunUntil(Ms(1000));
        AssertViolation("KEPT", "1 of 1 acknowledged values are gone", () => values.FindUnreadable());
    }

    private static RunResult Run(string settings, string lines) => ScenarioRunner.Run("hardship", $"{Store}, {settings}\nwait 1s\n{lines}").Run;
}
