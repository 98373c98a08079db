using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans.FaultProfiles;

/// <summary>
/// Selects the runs in which clients restart, and those in which faults are injected when a client restarts or gives up. Together they are about a fifth of all
/// runs.
/// </summary>
internal static class ClientFaultProfiles
{
    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.ClientFaults);
        FaultPlan faults = plan.Faults;
        if (random.Chance(0.15))
        {
            faults = faults with { ClientRestarts = 0.1 + (0.9 * random.NextDouble()) };
            if (random.Chance(0.7)) faults = faults.With(Moment.ClientRestarts, 0.4 * random.NextDouble());
        }

        // Each such fault makes more clients give up, so the probability is kept low.
        if (random.Chance(0.1)) faults = faults.With(Moment.ClientGivesUp, 0.02 + (0.15 * random.NextDouble()));
        return plan with { Faults = faults };
    }
}
