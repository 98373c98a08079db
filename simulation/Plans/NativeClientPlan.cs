using System.ComponentModel;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans.Drawing;

namespace DEngine.Simulation.Plans;

/// <summary>Clients that talk over connections, as the native client does; the others send single messages to whichever node they like.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NativeClientPlan
{
    /// <summary>Share of the clients.</summary>
    public double Share { get; init; }

    /// <summary>That one of them uses the connection and the session of the one before it, as callers of one process do.</summary>
    public double Shared { get; init; }

    /// <summary>So many endpoints of their lists are no nodes: every other one refuses connections, every other one never answers.</summary>
    public int DeadEndpoints { get; init; }

    /// <summary>That a connection is reset or falls silent some time after it was made.</summary>
    public double Breaks { get; init; }

    internal static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.NativeClients);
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

    /// <summary>Whether a client is one of them, and whether it joins the one before it.</summary>
    internal (bool IsNative, bool Joins) Of(ulong seed, int client)
    {
        DeterministicRandom random = new Draws(seed).Of(Concern.NativeClients, client + 1);
        return (random.Chance(Share), random.Chance(Shared));
    }

    /// <summary>Times and limits of their routers: of every proportion to those of the cluster.</summary>
    internal static ClientRouterOptions RouterOf(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.NativeClients, 0, 1);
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
