using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Shrinking;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>The scenario of an application's failure shows the command, and runs only with that application's state machine.</summary>
public sealed class ApplicationScenarioTests
{
    [Fact]
    public void A_shrunk_scenario_shows_plain_json_and_only_its_application_can_replay_it()
    {
        var simulation = MachineSimulation.Of(() => new Doors(), _ => new Open("cellar"));
        simulation.ShrinkEffort = 20;
        string scenario = Assert.Throws<SimulationFailedException>(() => simulation.Sweep(seeds: 5, first: 2)).Scenario;

        Assert.Matches("""(?m)proposing json \{"Door":"cellar"\}( |$)""", scenario);
        Assert.Throws<SimulationFailedException>(() => simulation.Replay(scenario));
        Assert.Contains("MachineSimulation.Replay",
            Assert.Throws<FormatException>(() => ScenarioRunner.Run("doors", scenario)).Message, StringComparison.Ordinal);
        Assert.Throws<FormatException>(() => Report.Write("doors", scenario, TextWriter.Null));
    }

    [Fact]
    public void A_command_can_be_written_by_hand()
    {
        List<string> seen = [];
        MachineSimulation.Of(() => new Doors(), _ => new Open(""), () => step => seen.Add(step.Command.Door))
            .Replay("own-machine application\nelect n1\nc0 add count0 proposing json {\"Door\":\"große%20Tür\"} via n1\nuntil c0 ok");
        Assert.Equal(["große Tür"], seen);
    }

    [Theory]
    [InlineData("own-machine yes\nrecorded\nat 0s c0 add count0 proposing {\"Door\":1}%01%02%03%04 via n1\nat 1s finish", "old:3: this scenario needs")]
    [InlineData("own-machine yes\nc0 add count0 proposing 5%off", "old:2: '5%off' is not a valid command")]
    public void A_scenario_that_cannot_be_run_is_rejected_with_its_line_number(string scenario, string message) =>
        Assert.StartsWith(message, Assert.Throws<FormatException>(() => ScenarioRunner.Run("old", scenario)).Message, StringComparison.Ordinal);

    /// <summary>Shrinking can set the chance of a batch to 0 and keep a recorded batch.</summary>
    [Theory]
    [InlineData(50)]
    [InlineData(0)]
    public void A_recorded_batch_of_the_simulators_own_state_machine_can_be_replayed(int batchPercent)
    {
        string text = $"own-machine yes, machine-batches {batchPercent}\nrecorded\nat 0s c0 add count0 proposing abc via n1\nat 1s finish";
        Assert.Equal(RunVerdict.Passed, ScenarioRunner.Run("batch", text).Run.Verdict);
    }

    [Fact]
    public void A_command_that_is_generated_after_the_faults_stays_in_the_shrunk_scenario()
    {
        RunPlan plain = PlainPlan.Create();
        RunPlan plan = plain with
        {
            SafetyPhase = TimeSpan.Zero,
            Machine = Ledger.Own with { MakeCommand = _ => [.. "guilty"u8], CreateModel = () => _ => throw new InvalidOperationException("not so") },
            Workload = plain.Workload.With(ClientFunction.Add, 2 * plain.Workload.TotalWeight) with { CounterCount = 1 },
        };
        int looks = 0;
        ShrinkResult result = Shrinker.Shrink(plan, () => ++looks > 200, null);

        Assert.Equal("MODEL", result.Failure.Tag);
        Assert.Contains("proposing guilty", result.Scenario, StringComparison.Ordinal);
    }

    private sealed record Open(string Door);

    private sealed class Doors() : JsonStateMachine<int, Open, int>(0)
    {
        protected override (int State, int Reply) Apply(int state, Open command, ApplyContext context) =>
            command.Door == "cellar" ? throw new KeyNotFoundException() : (state + 1, state);
    }
}
