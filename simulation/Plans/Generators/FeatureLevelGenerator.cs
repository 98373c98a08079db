using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the feature level. Most runs form a new cluster, which has the newest level. The others either mix old and new releases, or start from a cluster
/// that the first release formed, which stays at its level or is upgraded under faults.
/// </summary>
internal static class FeatureLevelGenerator
{
    /// <summary>
    /// The fraction of the seeds without a profile or a lasting fault that start at an older level or release. That amounts to about a tenth of all seeds.
    /// </summary>
    private const double OlderShare = 0.25;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Programs);
        if (!random.Chance(OlderShare) || !plan.Profile.IsNone)
            return plan with { IsForming = true, Faults = plan.Faults with { SparesForming = !plan.IsForming } };

        if (random.Chance(0.75) && !plan.Faults.SparesProcesses)
        {
            int oldNodes = (int)random.Between(1, plan.NodeCount);
            FeatureLevel older = random.Chance(0.4) ? FeatureLevel.Third : random.Chance(0.5) ? FeatureLevel.Second : FeatureLevel.First;
            bool isRecent = random.Chance(0.55);
            FeatureLevel recent = random.Chance(0.5) ? FeatureLevel.Sixth : FeatureLevel.Fourth;
            return plan with
            {
                OldNodes = oldNodes,
                OldLevel = isRecent ? recent : older,
                FormedLevel = plan.IsForming || isRecent ? plan.FormedLevel : FeatureLevel.First,
                IsForming = plan.IsForming || isRecent,
                Faults = plan.Faults with { Updates = Updates.Rolling },
            };
        }

        // Witnesses and custom state machines behave differently at each level.
        bool isRaised = (plan.Witnesses > 0 || plan.Machine is not null) && random.Chance(0.7);
        FaultPlan faults = isRaised ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults;
        return plan with { IsForming = false, FormedLevel = FeatureLevel.First, Faults = faults };
    }
}
