using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>Draws in which runs there is a service. The few runs about many keys or long values stay as they are.</summary>
internal static class ServiceDraw
{
    private const double Share = 0.15;

    /// <summary>Its events, timers, calls and idempotency keys, and the users that call it.</summary>
    private const long StateBytes = 12 << 10;

    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Deployment, -1);
        if (plan is not { Machine: null, Workload: { Ebbs: false, ValueLengthMax: < 1 << 20 } } || !plan.Profile.Picks(Feature.Service, Share, ref random)) return plan;

        // A new cluster of new programs takes calls from its start. The others take them once an operator has raised the feature level.
        return RoomDraw.WithRoomFor(plan, StateBytes) with
        {
            Machine = random.Chance(0.5) ? AlarmService.Plain : AlarmService.Faults,
            Workload = plan.Workload.With(ClientFunction.Add, plan.Workload.TotalWeight) with { CounterCount = Math.Max(1, plan.Workload.CounterCount) },
            Faults = plan is { IsForming: false, Faults.Updates: Updates.None } ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults,
        };
    }
}
