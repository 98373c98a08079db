using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects in which runs the cluster has yet to be formed, the membership changes, and disks are wiped.</summary>
internal static class MembershipGenerator
{
    /// <summary>The fraction of one-node and two-node runs that get spare nodes, so that the cluster can grow.</summary>
    private const double GrowingShare = 0.6;

    /// <summary>
    /// The fraction of the remaining runs that get membership changes although none were selected at first. It applies only to runs that lose little by the
    /// addition.
    /// </summary>
    private const double ExtraShare = 0.6;

    /// <summary>The fraction of runs with spare nodes in which the spares join by themselves.</summary>
    private const double SelfJoiningShare = 0.5;

    public static RunPlan Generate(RunPlan plan)
    {
        plan = GenerateChanges(plan);
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Joining, -1);
        if (plan.Spares == 0 || !plan.Profile.Picks(Feature.Witnesses, SelfJoiningShare, ref random)) return plan;
        TimeSpan stale = plan.Node.Raft.ElectionTimeoutMax * (random.Chance(0.5) ? random.Between(3, 20) : 1000);
        return plan with { HasAddresses = true, Node = plan.Node with { Raft = plan.Node.Raft with { StaleLearnerTimeout = stale } } };
    }

    private static RunPlan GenerateChanges(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Membership);
        DeterministicRandom more = new RandomStreams(plan.Seed).Of(Concern.Reconfiguration);
        plan = plan with { IsForming = random.Chance(0.25) };
        bool changes = plan.Profile.Picks(Feature.MemberChanges, 0.3, ref random);
        bool wipes = random.Chance(changes ? 0.6 : 0.1);
        if (plan.NodeCount < 3) return more.Chance(GrowingShare) ? WithHarderChanges(Grow(plan, ref more), ref more) : plan;
        if (plan.Faults.SparesProcesses) return plan;
        if (changes || wipes)
        {
            plan = Change(plan, changes, wipes, ref random);
            return changes && more.Chance(0.7) ? WithHarderChanges(plan, ref more) : plan;
        }

        bool losesLittle = plan.Disk.Flush is null && plan.Faults.WeightOf(FaultKind.BitRot) == 0 && plan.FinalState.All(left => left == FinalState.Whole);
        return losesLittle && more.Chance(ExtraShare) ? WithHarderChanges(Change(plan, changes: true, wipes: false, ref more), ref more) : plan;
    }

    private static RunPlan Change(RunPlan plan, bool changes, bool wipes, ref DeterministicRandom random)
    {
        int share = 2 + (plan.Faults.TotalWeight / 3);
        FaultPlan faults = plan.Faults;
        if (changes) faults = faults.With(FaultKind.Membership, 1 + (int)random.Next(share * 3));
        if (wipes) faults = faults.With(FaultKind.Wipe, 1 + (int)random.Next(share));
        return WithSpares(plan, changes ? (int)random.Next(3) : 0) with
        {
            Node = plan.Node with { Raft = plan.Node.Raft with { LearnerLagMax = random.Chance(0.3) ? 0 : random.Between(0, 50) } },
            Faults = faults,
        };
    }

    /// <summary>Adds the spare nodes and membership changes that let a cluster of one or two nodes grow.</summary>
    private static RunPlan Grow(RunPlan plan, ref DeterministicRandom random)
    {
        RunPlan grown = Change(plan, changes: true, wipes: false, ref random);
        return WithSpares(grown with { NodeCount = plan.NodeCount, Spares = 0 }, (int)random.Between(1, 3));
    }

    private static RunPlan WithSpares(RunPlan plan, int spares) => plan with
    {
        NodeCount = plan.NodeCount + spares,
        Spares = spares,
        FinalState = new FinalState[plan.NodeCount + spares],
    };

    /// <summary>
    /// Makes membership changes harder. They are requested from new leaders before those can have committed anything, and faults are injected while a change is
    /// in only one log. There may be so few voters that the one that does not know about the change is needed.
    /// </summary>
    private static RunPlan WithHarderChanges(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        Faults = plan.Faults
            .With(Moment.Elected, random.Chance(0.7) ? random.NextDouble() : 0)
            .With(Moment.Change, random.Chance(0.7) ? 0.7 * random.NextDouble() : 0) with
        {
            VotersMin = (int)random.Between(1, 3),
        },
    };
}
