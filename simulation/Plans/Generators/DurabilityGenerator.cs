using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects in which runs the state machine keeps its state in its own files, and how often those files are corrupted.</summary>
internal static class DurabilityGenerator
{
    /// <summary>The fraction of the eligible runs that get a durable state machine. That amounts to about a tenth of all runs.</summary>
    private const double Share = 0.8;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.MachineFiles, -1);
        bool hasMeter = plan.Machine == Meter.Faults || plan.Machine == Meter.Releases;
        bool canBeDurable = plan.Machine is null ? CanHaveCounterIncrements(plan) : hasMeter || plan.Machine == Ledger.Own;

        // As in production, a durable state machine needs a store with pages at every startup, and a log that is synced before it is acknowledged.
        if (!canBeDurable || plan.Pages.PageBytes == 0 || plan.Disk.Flush is not null || !random.Chance(Share)) return plan;
        if (plan is { Machine: null, Workload.CounterCount: 0 })
            plan = plan with { Workload = plan.Workload.With(ClientFunction.Add, plan.Workload.TotalWeight) with { CounterCount = 1 } };

        // The files matter only at a startup that follows a checkpoint, so both have to be frequent.
        FaultKind restart = random.Chance(0.5) ? FaultKind.Crash : FaultKind.PowerLoss;
        long entries = Math.Min(plan.Node.Snapshots.EntriesMax, random.Between(10, 60));
        MachineDefinition machine = plan.Machine ?? (random.Chance(0.4) ? Ledger.Own : random.Chance(0.5) ? Meter.Faults : Meter.Releases);
        return plan with
        {
            Machine = machine,
            Pages = plan.Pages with { InMemory = 0 },
            Node = plan.Node with { Snapshots = plan.Node.Snapshots with { EntriesMax = entries } },
            Faults = plan.Faults.SparesProcesses ? plan.Faults : plan.Faults.With(restart, plan.Faults.WeightOf(restart) + 20),
            Application = plan.Application with
            {
                DurableFrom = machine == Ledger.Own || random.Chance(0.8) ? 1 : 2,
                FileFaultPercent = random.Chance(0.6) ? 5 << (int)random.Next(3) : 0,
            },
        };
    }

    /// <summary>
    /// Returns whether the workload has or can be given counter increments, which a state machine's commands replace. Runs that focus on a memory budget, many
    /// keys or long values have no increments, and keep their workload.
    /// </summary>
    private static bool CanHaveCounterIncrements(RunPlan plan) =>
        plan.Workload.CounterCount > 0 || plan is { Node.Memory: null, Workload: { Ebbs: false, ValueLengthMax: < 1 << 20 } };
}
