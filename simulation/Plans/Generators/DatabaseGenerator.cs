using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Transactions;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the runs with a <see cref="RowDatabase"/> and its transactions. The database takes the place of a <see cref="Meter"/>, or joins a run that has no
/// state machine. Call this after the other generators, whose choices it keeps.
/// </summary>
internal static class DatabaseGenerator
{
    /// <summary>The fraction of the eligible runs that get a database. That amounts to about a tenth of all runs.</summary>
    private const double Share = 0.3;

    /// <summary>The fraction of those runs that have fewer faults. A transaction needs several commits in a row.</summary>
    private const double ProgressShare = 0.85;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Transactions, -1);
        bool hasMeter = plan.Machine == Meter.Faults || plan.Machine == Meter.Releases;
        bool isEligible = hasMeter
            || plan is { Machine: null, Node.Memory: null, Workload: { Ebbs: false, ValueLengthMax: < 1 << 20, QuotaShare: 0, Inputs.HasCredentials: false } };
        bool reachesLevel = plan.InitialLevel >= FeatureLevel.Seventh || plan.Faults.Updates != Updates.None;
        if (!isEligible || !reachesLevel || !random.Chance(Share)) return plan;
        if (random.Chance(ProgressShare)) plan = ProfileGenerator.WithProgress(plan, ref random);

        // The leases of a run are short. A cluster that commits one entry per round trip, or that makes sessions back off, could not keep up with them.
        RaftOptions raft = plan.Node.Raft;
        raft = raft with { AppendEntriesMax = Math.Max(raft.AppendEntriesMax, 4), InflightMessagesMax = Math.Max(raft.InflightMessagesMax, 4) };
        SessionOptions sessions = plan.Node.Sessions;
        sessions = sessions with { RememberedRepliesMax = Math.Max(sessions.RememberedRepliesMax, plan.Node.OwnSession.WindowMax) };
        return plan with
        {
            Node = plan.Node with { Raft = raft, Sessions = sessions },
            Machine = hasMeter ? RowDatabase.Faults : RowDatabase.Plain,
            Application = plan.Application with { BatchPercent = 0, DatabaseCallers = (int)random.Between(1, plan.NodeCount > 3 ? 2 : 4) },
        };
    }
}
