using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>Draws in which runs old and new programs are mixed, and in which others the level is raised under faults.</summary>
internal static class ProgramsDraw
{
    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Programs);
        if (random.Chance(0.25) && !plan.Faults.SparesProcesses)
        {
            int oldNodes = (int)random.Between(1, plan.NodeCount);
            FeatureLevel older = random.Chance(0.4) ? FeatureLevel.Third : random.Chance(0.5) ? FeatureLevel.Second : FeatureLevel.First;
            return plan with
            {
                OldNodes = oldNodes,
                OldLevel = random.Chance(0.25) ? FeatureLevel.Fourth : older,
                Faults = plan.Faults with { Updates = Updates.Rolling },
            };
        }

        // Witnesses and own state machines behave differently at each level.
        bool isRaised = (plan.Witnesses > 0 || plan.Machine is not null) && !plan.IsForming && random.Chance(0.7);
        return isRaised ? plan with { Faults = plan.Faults with { Updates = Updates.Upgrade } } : plan;
    }
}
