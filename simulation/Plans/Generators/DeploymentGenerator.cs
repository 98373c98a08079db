using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects which runs have witnesses, and which have a custom state machine.</summary>
internal static class DeploymentGenerator
{
    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Deployment);
        if (random.Chance(0.3) && plan.Workload.CounterCount > 0 && !plan.Profile.Has(Feature.Service)) plan = plan with { Machine = Ledger.Own };

        DeterministicRandom kind = new RandomStreams(plan.Seed).Of(Concern.Deployment, 1);
        if (plan.Machine is not null && kind.Chance(0.5)) plan = plan with { Machine = Warehouse.Own };
        DeterministicRandom releases = new RandomStreams(plan.Seed).Of(Concern.Releases, -1);
        if (plan.Machine is not null && releases.Chance(0.5)) plan = plan with { Machine = releases.Chance(0.6) ? Meter.Faults : Meter.Releases };

        // The archive has to handle an operator who skips a failing command or adopts one node's state. Only a state machine with faults causes that, and
        // the choices above produce too few such runs.
        if (plan is { Machine: null, Workload.CounterCount: > 0 } && !plan.Profile.Has(Feature.Service)
            && releases.Chance(plan.Profile.Has(Feature.Archive) ? 0.4 : 0.12))
            plan = plan with { Machine = Meter.Faults };

        // A witness cannot tell which of two states is correct, so runs in which a state diverges get none. A witness that joins needs a configuration
        // file that identifies it as a witness.
        bool mayHave = plan.NodeCount >= 3 && plan.Faults.WeightOf(FaultKind.WrongEffect) == 0 && (plan.Spares == 0 || plan.HasAddresses);
        return mayHave && plan.Profile.Picks(Feature.Witnesses, 0.1, ref random)
            ? plan with { Witnesses = plan.NodeCount >= 5 && random.Chance(0.5) ? 2 : 1 }
            : plan;
    }
}
