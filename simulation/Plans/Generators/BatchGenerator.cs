using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects in which runs clients send batches to a custom state machine, and how often.</summary>
internal static class BatchGenerator
{
    private const double ShareOfRuns = 0.5;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Batches, -1);
        bool isCustom = plan.Machine == Ledger.Own || plan.Machine == Meter.Releases || plan.Machine == Meter.Faults;
        if (!isCustom || plan.Workload.CounterCount == 0 || !random.Chance(ShareOfRuns)) return plan;

        // A batch replaces an increment, so increments have to be frequent.
        return plan with
        {
            Workload = plan.Workload.With(ClientFunction.Add, plan.Workload.TotalWeight),
            Application = plan.Application with { BatchPercent = 20 << (int)random.Next(3) },
        };
    }
}
