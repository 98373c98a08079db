using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects, among the runs with disk corruption, those in which it hits data just when other nodes need it, or hits a node that is recovering lost data.
/// </summary>
internal static class CorruptionGenerator
{
    private const double Share = 0.6;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Rot);
        if (plan.Faults.WeightOf(FaultKind.BitRot) == 0 || !random.Chance(Share)) return plan;
        FaultPlan faults = plan.Faults.With(Moment.Sending, 0.3 * random.NextDouble());
        return plan with { Faults = faults with { RotsAgain = random.Chance(0.5) || faults.RotsAgain } };
    }
}
