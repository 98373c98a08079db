using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Tests.Invariants;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>Tests each resource of the fault model just inside its limit and just outside it. No seed would reveal a model that is too narrow.</summary>
public sealed class FaultModelTests
{
    private const string Write = "c0 put x 1; until c0 ok; wait 100ms";
    private const string Saved = "c0 put y 1 length 99; until c0 ok; snapshot n1; snapshot n2; snapshot n3; wait 500ms";

    [Theory]
    [InlineData("", "crash n2; crash n3", null)]
    [InlineData("", "disk n2 loses hard-state for 5ms", null)]
    [InlineData("", "disk n2 loses hard-state for 5ms; disk n3 loses hard-state for 5ms", "too few nodes")]
    [InlineData("", "wipe n2 for 5ms", null)]
    [InlineData("", "wipe n2 for 5ms; wipe n3 for 5ms", "too few nodes")]
    [InlineData("witnesses 1", "wipe n1 for 5ms", null)]
    [InlineData("witnesses 1", "crash n2; propose n1; wait 100ms; wipe n1 for 5ms; restart n2", "that a witness has seen")]
    [InlineData("pages 128", $"{Saved}; disk n1 damages value 0 over 9; disk n2 damages value 0 over 9", null)]
    [InlineData("pages 128", $"{Saved}; disk n1 damages value 0 over 9; disk n2 damages value 0 over 9; disk n3 damages value 0 over 9", "copy of the values")]
    public void Faults_exceed_the_model_only_when_a_resource_has_too_few_copies(string settings, string faults, string? breach)
    {
        string? found = new Stage($"{Write}; {faults}; wait 20ms", settings).World.Model.FindBreach();
        if (breach is null) Assert.Null(found);
        else Assert.Contains(breach, found, StringComparison.Ordinal);
    }

    [Fact]
    public void One_intact_copy_of_a_durable_state_machine_is_enough()
    {
        var stage = new Stage("c0 add count0 proposing a; until c0 ok; wait 100ms", "own-machine yes, durable-machine 1, pages 256");
        DeterministicRandom random = default;
        foreach (int node in (int[])[1, 2, 3])
        {
            Assert.Null(stage.World.Model.FindBreach());
            MachineDisk disk = stage[node].Durability!.Disk;
            disk.InjectFault(FileFault.Lost, disk, ref random);
        }

        Assert.Contains("durable state machine", stage.World.Model.FindBreach(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no", false)]
    [InlineData("yes", true)]
    public void A_second_node_of_three_is_wiped_only_if_the_plan_exceeds_the_model(string exceeds, bool isPermitted)
    {
        var stage = new Stage(Write, $"beyond-model {exceeds}");
        var wipe = new WipeStep(Node: 1, Stage.Ms(5));
        Assert.True(stage.World.Model.Permits(wipe));
        stage.Then("wipe n3 for 5ms; wait 20ms");
        Assert.Equal(isPermitted, stage.World.Model.Permits(wipe));
    }

    [Theory]
    [InlineData("no", RunVerdict.Stuck)]
    [InlineData("yes", RunVerdict.Unrecoverable)]
    public void Only_a_run_within_the_model_has_to_serve_again(string exceeds, RunVerdict verdict) => Assert.Equal(
        verdict, ScenarioRunner.Run("hung", $"nodes 1, beyond-model {exceeds}\nwait 1s\ndisk n1 hangs for 400s\npropose n1\nwait 1ms\nfinish").Run.Verdict);

    [Fact]
    public void At_least_four_seeds_in_five_stay_within_the_model() =>
        Assert.InRange(Enumerable.Range(1, 2000).Count(seed => !RunPlan.Draw((ulong)seed).ExceedsFaultModel), 1600, 1999);
}
