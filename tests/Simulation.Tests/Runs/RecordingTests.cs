using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class RecordingTests
{
    [Fact]
    public void Replaying_a_recording_reproduces_the_run() => Seeds.ForEach(6, seed =>
    {
        RunPlan plan = RunPlan.Draw(seed);
        var recording = new RunScript();
        RunResult generated = Simulator.Run(plan, new RunOptions { Recording = recording });
        Assert.True(recording.Count > 0, $"seed {seed} has recorded nothing");

        var again = new RunScript();
        RunResult followed = Simulator.Run(plan, new RunOptions { Script = recording, Recording = again });
        Assert.Equal(generated.ToString(), followed.ToString());
        Assert.Equal(recording.Steps, again.Steps);
    });

    [Fact]
    public void A_run_with_an_empty_script_has_no_faults_and_a_different_trace_and_passes()
    {
        RunPlan generatedPlan = RunPlan.Draw(5);
        RunPlan plan = generatedPlan with { FinalState = new FinalState[generatedPlan.NodeCount] };
        RunResult generated = Simulator.Run(plan);
        RunResult undisturbed = Simulator.Run(plan, new RunOptions { Script = new RunScript() });
        Assert.Equal(RunVerdict.Passed, undisturbed.Verdict);
        Assert.NotEqual(generated.TraceHash, undisturbed.TraceHash);
        Assert.Equal(0, undisturbed.Faults);
    }
}
