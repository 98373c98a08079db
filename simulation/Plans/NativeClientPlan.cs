using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans;

/// <summary>Describes the clients that use connections, as the native client does. The other clients send individual messages to any node.</summary>
internal sealed record NativeClientPlan
{
    /// <summary>The fraction of the clients that are native clients.</summary>
    public double Share { get; init; }

    /// <summary>The probability that a native client shares the connection and session of the previous one, as callers in one process do.</summary>
    public double Shared { get; init; }

    /// <summary>
    /// The number of endpoints in each native client's list that are not nodes. These endpoints alternate between rejecting connections and never responding.
    /// </summary>
    public int DeadEndpoints { get; init; }

    /// <summary>The probability that a connection is reset or goes silent some time after it was established.</summary>
    public double Breaks { get; init; }

    internal static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.NativeClients);
        if (random.Chance(0.35)) return plan;
        var native = new NativeClientPlan
        {
            Share = random.Chance(0.4) ? 1 : 0.2 + (0.8 * random.NextDouble()),
            Shared = random.Chance(0.5) ? random.NextDouble() : 0,
            DeadEndpoints = random.Chance(0.3) ? (int)random.Between(1, 3) : 0,
            Breaks = random.Chance(0.6) ? random.NextDouble() : 0,
        };
        return plan with { Workload = plan.Workload with { Native = native } };
    }

    /// <summary>Returns whether a client is a native client, and whether it shares the connection of the previous one.</summary>
    internal (bool IsNative, bool Joins) Of(ulong seed, int client)
    {
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.NativeClients, client + 1);
        return (random.Chance(Share), random.Chance(Shared));
    }

    /// <summary>Generates the timeouts and limits of the native clients' routers, in widely varying proportions to the cluster's own timeouts.</summary>
    internal static ClientRouterOptions RouterOf(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.NativeClients, 0, 1);
        TimeSpan retry = plan.Node.OwnSession.RetryInterval;
        RaftOptions raft = plan.Node.Raft;
        return new ClientRouterOptions
        {
            Session = plan.Node.OwnSession with { WindowMax = (int)random.Between(1, 8) },
            SilenceTimeout = random.Between(raft.ElectionTimeoutMax, raft.ElectionTimeoutMax * 4),
            LeaderlessMax = random.Between(retry, raft.ElectionTimeoutMax * 2),
            ReadRetryInterval = random.Between(retry / 4, retry * 2),
            DialStagger = random.Between(retry, raft.ElectionTimeoutMin),
            DialTimeout = random.Between(raft.ElectionTimeoutMin, raft.ElectionTimeoutMax * 3),
            DialsMax = (int)random.Between(2, 4),
            RedialMin = random.Between(retry / 4, retry),
            RedialMax = random.Between(retry, raft.ElectionTimeoutMax),
        };
    }
}
