using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Drawing;

namespace DEngine.Simulation.Plans.Regimes;

/// <summary>Draws in which runs clients restart, and in which faults strike where a client restarts or gives up: about a fifth of all.</summary>
internal static class ClientRegimes
{
    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.ClientFaults);
        FaultPlan faults = plan.Faults;
        if (random.Chance(0.15))
        {
            faults = faults with { ClientRestarts = 0.1 + (0.9 * random.NextDouble()) };
            if (random.Chance(0.7)) faults = faults.With(Moment.ClientRestarts, 0.4 * random.NextDouble());
        }

        // Each strike makes more clients give up, so few of these moments are struck.
        if (random.Chance(0.1)) faults = faults.With(Moment.ClientGivesUp, 0.02 + (0.15 * random.NextDouble()));
        return plan with { Faults = faults };
    }
}
