using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the feature level. Most runs form a new cluster, which has the newest level. The others mix the previous release with this one, or start from a
/// cluster that an older release formed, whose level the first leader raises under faults.
/// </summary>
internal static class FeatureLevelGenerator
{
    /// <summary>
    /// The fraction of the seeds without a profile or a lasting fault that start at an older level or release. That amounts to about a tenth of all seeds.
    /// </summary>
    private const double OlderShare = 0.25;

    private static readonly FeatureLevel[] OldLevels = [FeatureLevel.First, FeatureLevel.Second, FeatureLevel.Third, FeatureLevel.Fourth, FeatureLevel.Fifth];

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Programs);
        if (!random.Chance(OlderShare) || !plan.Profile.IsNone)
            return plan with { IsForming = true, Faults = plan.Faults with { SparesForming = !plan.IsForming } };

        FeatureLevel old = OldLevels[random.Next(OldLevels.Length)];
        if (random.Chance(0.75) && !plan.Faults.SparesProcesses)
        {
            return plan with
            {
                OldNodes = (int)random.Between(1, plan.NodeCount),
                FormedLevel = old,
                IsForming = plan.IsForming || random.Chance(0.55),
                Faults = plan.Faults with { Updates = Updates.Rolling },
            };
        }

        FaultPlan faults = random.Chance(0.7) ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults;
        return plan with { IsForming = false, FormedLevel = old, Faults = faults };
    }
}
