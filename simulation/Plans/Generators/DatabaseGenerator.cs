using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Threads;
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

    /// <summary>The fraction of the databases that could have a thread and get one.</summary>
    private const double ThreadShare = 0.95;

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
        return WithThread(plan with
        {
            Node = plan.Node with { Raft = raft, Sessions = sessions },
            Machine = hasMeter ? RowDatabase.Faults : RowDatabase.Plain,
            Application = plan.Application with { BatchPercent = 0, DatabaseCallers = (int)random.Between(1, plan.NodeCount > 3 ? 2 : 4) },
        });
    }

    /// <summary>As in production, such a database is durable, which needs a store with pages, and a log that is synced before it is acknowledged.</summary>
    private static RunPlan WithThread(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.DatabaseThread, -1);
        if (plan.Disk.Flush is not null || !plan.Node.Snapshots.IsEnabled || plan.Faults.WeightOf(FaultKind.WrongEffect) > 0 || !random.Chance(ThreadShare))
            return plan;
        SessionClientOptions session = plan.Node.OwnSession;
        return plan with
        {
            // A cancellation needs every member, so some runs leave more time between faults.
            Faults = random.Chance(0.4) ? plan.Faults with { Interval = plan.Faults.Interval * 3 } : plan.Faults,
            Pages = plan.Pages.PageBytes > 0 ? plan.Pages with { InMemory = 0 } : new PagePlan(PageBytes: 4096, CacheBytes: 4096, InMemory: 0),
            Node = plan.Node with
            {
                Snapshots = plan.Node.Snapshots with { EntriesMax = Math.Min(plan.Node.Snapshots.EntriesMax, random.Between(10, 100)) },
                OwnSession = random.Chance(0.5) ? session with { OperationsMax = (int)random.Between(6, HungDatabaseChecker.SmallLimit) } : session,
            },
            Application = plan.Application with
            {
                DurableFrom = 1,
                HasDatabaseThread = true,
                SlowWritePercent = 2 << (int)random.Next(4),
                WriteTimeLimit = random.Chance(0.7) ? plan.Node.Raft.ElectionTimeoutMax * 2 / (1 << (int)random.Next(7)) : TimeSpan.Zero,
            },
        };
    }
}
