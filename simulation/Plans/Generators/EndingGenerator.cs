using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects which runs may exceed the fault model, and in which runs the settled cluster is exercised.</summary>
internal static class EndingGenerator
{
    /// <summary>The fraction of the runs with destructive faults in which those are injected without regard to the model.</summary>
    private const double UnrestrictedShare = 0.15;

    /// <summary>The exercises take as long as the faults, and a bug that they find rarely depends on the seed.</summary>
    private const double ExercisedShare = 0.25;

    public static RunPlan Generate(RunPlan plan)
    {
        plan = CombinedFaultGenerator.Generate(plan);
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Ending);
        FaultPlan faults = plan.Faults;
        bool isDestructive = faults.WeightOf(FaultKind.BitRot) + faults.WeightOf(FaultKind.PartLoss) + plan.Application.FileFaultPercent + plan.Witnesses > 0;

        // An only node has no peer that could make up for any harm.
        bool harmsOnlyNode = plan.NodeCount == 1 && faults.WeightOf(FaultKind.SecondFault) + faults.WeightOf(FaultKind.Unreadable) > 0;

        // No nemesis can keep a diverged leader from sending its state to a majority.
        bool maySpread = faults.WeightOf(FaultKind.WrongEffect) > 0 && plan.Node.Snapshots.IsEnabled;

        // Only these runs can check that a lease survives a frozen follower.
        bool suitsLeases = plan is { Workload.LockHolders: > 0, NodeCount: >= 3, Witnesses: 0 } && plan.FinalState.All(left => left == FinalState.Whole);
        return plan with
        {
            IsExercised = random.Chance(ExercisedShare) || suitsLeases,
            ExceedsFaultModel = maySpread || harmsOnlyNode || (isDestructive && random.Chance(UnrestrictedShare)),
        };
    }
}
