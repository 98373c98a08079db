using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs that have a service. The few runs that focus on many keys or long values are left unchanged.</summary>
internal static class ServiceGenerator
{
    private const double Share = 0.15, PairShare = 0.25;

    /// <summary>The space for the service's events, timers, calls and idempotency keys, and for the users that call it.</summary>
    private const long StateBytes = 12 << 10;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Deployment, -1);
        if (plan is not { Machine: null, Workload: { Ebbs: false, ValueLengthMax: < 1 << 20 } } || !plan.Profile.Picks(Feature.Service, Share, ref random))
            return plan;

        // The idempotency keys of two services that respond to each other would outgrow a small disk.
        MachineDefinition machine = random.Chance(0.5) ? AlarmService.Plain : AlarmService.Faults;
        if (plan is { IsForming: true, OldNodes: 0, Disk.CapacityBytes: long.MaxValue } && random.Chance(PairShare)) machine = RelayService.Pair;

        // A new cluster on the current release accepts calls from the start. Other clusters accept them once an operator has raised the feature level.
        return DiskSpaceGenerator.WithSpaceFor(plan, StateBytes) with
        {
            Machine = machine,
            Workload = plan.Workload.With(ClientFunction.Add, plan.Workload.TotalWeight) with { CounterCount = Math.Max(1, plan.Workload.CounterCount) },
            Faults = plan is { IsForming: false, Faults.Updates: Updates.None } ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults,
        };
    }
}
