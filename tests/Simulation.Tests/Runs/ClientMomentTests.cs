using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>
/// Tests client restarts, and the faults that are triggered at selected moments, such as when a client restarts or gives up. Each test adds
/// one of these to a cluster in which nothing else goes wrong.
/// </summary>
public sealed class ClientMomentTests
{
    private static readonly RunPlan Calm = SpeedPlan.Steady(TimeSpan.FromSeconds(10));

    private static readonly FaultPlan Restarting = Calm.Faults with { ClientRestarts = 1, DurationMax = TimeSpan.FromSeconds(1) };

    [Fact]
    public void Clients_restart_at_selected_moments_while_an_operation_is_in_flight()
    {
        RunResult result = Run(Calm with { Faults = Restarting with { Interval = TimeSpan.FromDays(100) } });
        Assert.NotEqual(0, result.Contents[Quantity.LostOperations]);
    }

    [Fact]
    public void Clients_restart_at_any_time_and_a_recording_replays_the_run()
    {
        RunPlan plan = Calm with { Faults = Restarting with { Interval = TimeSpan.FromMilliseconds(20) } };
        var recording = new RunScript();
        RunResult generated = Run(plan, recording);

        // One restart every 20 ms makes 500. The selected moments alone make fewer than 100.
        Assert.InRange(recording.Steps.Count(timed => timed.Step is RestartClientStep), 300, 700);
        Assert.Equal(generated.ToString(), Simulator.Run(plan, new RunOptions { Script = recording }).ToString());
    }

    [Fact]
    public void A_fault_is_injected_when_a_client_restarts()
    {
        Assert.Equal(0, Run(Calm with { Faults = Restarting }).Faults);
        Assert.NotEqual(0, Run(Calm with { Faults = Restarting.With(Moment.ClientRestarts, 1) }).Faults);
    }

    [Fact]
    public void A_fault_is_injected_when_a_client_gives_up()
    {
        RunPlan lossy = Calm with { Network = Calm.Network with { Loss = 0.2 }, Workload = Calm.Workload with { IsHasty = true } };
        Assert.Equal(0, CountFaults(lossy));
        Assert.NotEqual(0, CountFaults(lossy with { Faults = lossy.Faults.With(Moment.ClientGivesUp, 1) with { DurationMax = TimeSpan.FromSeconds(1) } }));
    }

    private static int CountFaults(RunPlan plan)
    {
        var recording = new RunScript();
        Run(plan, recording);
        return recording.Steps.Count(timed => timed.Step is CrashStep or CutStep or PauseStep);
    }

    private static RunResult Run(RunPlan plan, RunScript? recording = null)
    {
        RunResult result = Simulator.Run(plan, new RunOptions { Recording = recording });
        Assert.False(result.IsFailure, result.ToString());
        return result;
    }
}
