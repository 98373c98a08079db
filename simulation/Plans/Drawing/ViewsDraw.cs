using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>Draws in which runs slow readers hold views, and in which of those the nodes soon revoke them.</summary>
internal static class ViewsDraw
{
    private const double Share = 0.75, SmallLimitShare = 0.4;

    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.SlowReaders);
        if (!random.Chance(Share)) return plan;
        return plan with { Views = new ViewPlan((int)random.Between(1, 3), random.Chance(SmallLimitShare) ? 64 << (int)random.Next(8) : 0) };
    }
}
