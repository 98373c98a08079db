using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which a log that lags behind a snapshot runs out of disk space.</summary>
internal static class OutrunGenerator
{
    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Outrun);

        // Discard one random value, so that a seed produces the same run as in the released simulator.
        _ = random.Between(0, 2);
        return random.Chance(plan.Faults.HangsInParts ? 0.7 : 0.2) ? plan with { Faults = plan.Faults.With(Moment.Outrun, 0.5) } : plan;
    }
}
