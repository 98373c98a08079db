using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Nemesis;

/// <summary>Randomly decides what happens to individual frames.</summary>
internal static class FrameFateGenerator
{
    /// <summary>For the message kind that is targeted by faults, the fraction of frames that are duplicated, and the fraction that are delayed.</summary>
    private const double TargetedKindShare = 0.35;

    public static FrameFate Generate(NetworkPlan plan, MessageKind? kind, ref DeterministicRandom random)
    {
        double pick = random.NextDouble();
        bool isHarried = kind is not null && kind == plan.Harried;
        if ((pick -= plan.Loss) < 0) return new FrameFate(FateKind.Lost);
        if ((pick -= isHarried ? TargetedKindShare : plan.Duplicate) < 0) return new FrameFate(FateKind.Copied, DrawExtraDelay(plan, ref random));
        double late = isHarried && !plan.KeepsOrder ? TargetedKindShare : plan.Late;
        if ((pick -= late) < 0) return new FrameFate(FateKind.Late, random.Between(TimeSpan.Zero, plan.LateMax));
        if (pick - plan.Corruption < 0) return new FrameFate(FateKind.Corrupted, Bit: (int)random.Next(int.MaxValue));
        return FrameFate.Arrives;
    }

    /// <summary>
    /// Returns the delay of a duplicate. Half of the duplicates arrive soon after the original, and the others much later. Links that preserve order have no
    /// late duplicates.
    /// </summary>
    private static TimeSpan DrawExtraDelay(NetworkPlan plan, ref DeterministicRandom random) =>
        random.Chance(0.5) || plan.KeepsOrder
            ? random.Between(TimeSpan.Zero, plan.DelayMax * 2)
            : random.Between(TimeSpan.Zero, plan.LateMax);
}
