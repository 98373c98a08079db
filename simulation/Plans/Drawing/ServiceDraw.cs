using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>Draws in which runs there is a service. Runs whose disks or memory are sized for their workload stay as they are, and so do the few with long values.</summary>
internal static class ServiceDraw
{
    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Deployment, -1);
        if (plan is not { Machine: null, Node.Memory: null, Disk.CapacityBytes: long.MaxValue, Workload: { Ebbs: false, ValueLengthMax: < 1 << 20 } } || !random.Chance(0.15)) return plan;

        // A new cluster of new programs takes calls from its start. The others take them once an operator has raised the feature level.
        plan = plan with { IsForming = plan.IsForming || (plan.OldNodes == 0 && random.Chance(0.6)) };
        return plan with
        {
            Machine = random.Chance(0.5) ? AlarmService.Plain : AlarmService.Faults,
            Workload = plan.Workload.With(ClientFunction.Add, plan.Workload.TotalWeight) with { CounterCount = Math.Max(1, plan.Workload.CounterCount) },
            Faults = plan is { IsForming: false, Faults.Updates: Updates.None } ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults,
        };
    }
}
