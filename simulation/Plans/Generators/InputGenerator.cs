using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs that have an <see cref="InputPlan"/>, or that count the revisions of their history only at intervals.</summary>
internal static class InputGenerator
{
    private const double AllOptionsShare = 0.25, CredentialsShare = 0.2, FullHeapShare = 0.25, IntervalShare = 0.3;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.StorePlan, 5);
        (WorkloadPlan load, bool hasTransactions) = (plan.Workload, plan.Workload.StoreShare > 0);

        // An open-ended deletion would remove the key by which the simulator recognizes a diverged state.
        bool suitsAllOptions = (hasTransactions || plan.Machine is { IsService: true }) && plan.Faults.WeightOf(FaultKind.WrongEffect) == 0;
        var inputs = new InputPlan
        {
            OperationsMax = random.Chance(AllOptionsShare) && suitsAllOptions ? random.Chance(0.5) ? 8 : 140 : 0,
            HasCredentials = random.Chance(CredentialsShare) && hasTransactions && plan.Machine is null or { MayRequireAuthentication: true },
            HeapBytes = random.Chance(FullHeapShare) && plan.Machine is not null ? 1024 << (int)random.Next(10) : 0,
        };

        // A node with a permanent fault may be unable to report that its heap has space again, and would block the others until it is stopped.
        if (plan.FinalState.Any(left => left != FinalState.Whole)) inputs = inputs with { HeapBytes = 0 };
        if (random.Chance(IntervalShare) && plan.Node.Store.HistoryRevisionsMax > 0)
        {
            StoreBounds bounds = plan.Node.Store with { HistoryRevisionsInterval = plan.Node.Raft.ElectionTimeoutMin * random.Between(1, 4) };
            if (plan.Disk.CapacityBytes == long.MaxValue && random.Chance(0.5)) bounds = bounds with { HistoryBytesMax = 0 };
            plan = plan with { Node = plan.Node with { Store = bounds } };
        }

        // A client that reuses a sequence number sometimes does so as another user.
        return plan with { Workload = load with { Inputs = inputs, Careless = inputs.HasCredentials ? Math.Max(0.1, load.Careless) : load.Careless } };
    }
}
