using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Tests.Machines;

public sealed class HostTenureTests
{
    [Fact]
    public void A_generated_plan_lets_leader_services_run_although_a_round_trip_takes_longer_than_a_heartbeat_interval()
    {
        RunPlan plain = PlainPlan.Create();
        TimeSpan delay = plain.Node.Raft.HeartbeatInterval * 0.55;
        RunPlan forgetful = plain with
        {
            Machine = AlarmService.Plain,
            Network = plain.Network with { DelayMin = delay, DelayMax = delay },
            Node = plain.Node with { Raft = plain.Node.Raft with { RoundsRemembered = 1 } },
        };
        RunPlan generated = Enumerable.Range(1, 100).Select(seed => ApplicationGenerator.Generate(forgetful with { Seed = (ulong)seed }))
            .First(static plan => plan.Application is { HostsFollowTenure: true, SlowCallMax.Ticks: 0 });

        Assert.False(GetsTenure(generated with { Node = forgetful.Node }));
        Assert.True(GetsTenure(generated));
    }

    private static bool GetsTenure(RunPlan plan)
    {
        var world = new SimulatedWorld(plan, new RunScript());
        world.Begin();
        return world.RunUntil(TimeSpan.FromSeconds(2), () => world.Nodes.ToArray().Any(static node => node.Node?.Raft.TenureUntil(node.Now) is not null));
    }
}
