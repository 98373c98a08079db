using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the runs in which old messages are redelivered just after a node's state has changed, so that they describe a situation that no longer exists.
/// </summary>
internal static class EchoGenerator
{
    private const double ShareOfLeaders = 0.06;

    private const double ShareOfOthers = 0.12;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Echoing);
        if (plan.NodeCount < 3) return plan;
        bool comesToLeaders = random.Chance(ShareOfLeaders);
        if (random.Chance(ShareOfOthers)) plan = WithEchoesToOthers(plan, ref random);
        return comesToLeaders ? WithEchoesToLeaders(plan, ref random) : plan;
    }

    private static RunPlan WithEchoesToOthers(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        Faults = plan.Faults
            .With(Moment.Lacking, random.NextDouble())
            .With(Moment.Recovered, 0.3 + (0.7 * random.NextDouble()))
            .With(Moment.Follows, 0.5 * random.NextDouble())
            .With(Moment.Restored, random.NextDouble()),
    };

    /// <summary>
    /// Makes a re-elected leader receive the messages from its previous leadership term, after other leaders have put different entries into the logs. To get
    /// there, leaders change constantly, and entries are sent one or two at a time.
    /// </summary>
    private static RunPlan WithEchoesToLeaders(RunPlan plan, ref DeterministicRandom random)
    {
        if (random.Chance(0.6)) plan = plan with { NodeCount = 5, FinalState = plan.NodeCount == 5 ? plan.FinalState : new FinalState[5] };
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax;
        return plan with
        {
            Faults = plan.Faults.WithFewerFaultKinds(ref random).WithoutProcessTermination()
                .With(FaultKind.Partition, (int)random.Between(10, 30))
                .With(FaultKind.Transfer, (int)random.Between(5, 20))
                .With(Moment.FirstCommit, 0.3 * random.NextDouble()) with
            {
                Interval = timeout * (0.5 + random.NextDouble()),
                DurationMax = timeout * (1 + (2 * random.NextDouble())),
                LeaderBias = 0.6 + (0.4 * random.NextDouble()),
                MishapOfNewLeader = 0.9,
                EchoesOfNewLeader = 0.5 + (0.4 * random.NextDouble()),
            },
            Workload = plan.Workload.With(ClientFunction.Write, 10) with { ClientCount = 8, ThinkTimeMax = timeout * 0.1 },
            Network = plan.Network with { Loss = plan.Network.Loss / 3, KeepsOrder = false },
            Node = plan.Node with
            {
                PendingWritesMax = 1000,
                Raft = plan.Node.Raft with { AppendEntriesMax = (int)random.Between(1, 2), InflightMessagesMax = (int)random.Between(1, 3) },
            },
        };
    }
}
