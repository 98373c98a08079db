using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which slow readers hold read views, and in which of those runs the nodes soon revoke the views.</summary>
internal static class ViewsGenerator
{
    private const double Share = 0.75, SmallLimitShare = 0.4;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.SlowReaders);
        if (!random.Chance(Share)) return plan;
        return plan with { Views = new ViewPlan((int)random.Between(1, 3), random.Chance(SmallLimitShare) ? 64 << (int)random.Next(8) : 0) };
    }
}
