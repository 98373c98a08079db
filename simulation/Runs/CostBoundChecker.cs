using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks the cost of a request, and of one fault at a time, in a healthy cluster. The checks run only if links and disks are fast compared with an election
/// timeout.
/// </summary>
/// <param name="world">A cluster whose faults have ended.</param>
/// <param name="plan">The plan of the run.</param>
/// <param name="waitLimit">How long the slowest node may take to catch up.</param>
internal sealed class CostBoundChecker(SimulatedWorld world, RunPlan plan, TimeSpan waitLimit)
{
    private const int MissedEntries = 8;

    /// <summary>
    /// The maximum size of a frame that carries one of the missed entries, and the maximum overhead of a frame that carries a snapshot chunk.
    /// </summary>
    private const int FrameBytesMax = 160;

    /// <summary>The maximum number of terms for one election. Votes may split repeatedly by chance.</summary>
    private const int TermsMax = 12;

    private TimeSpan Timeout => plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>The maximum time for a frame's delivery and the pass that processes it.</summary>
    private TimeSpan Hop => plan.Network.DelayMax + TimeSpan.FromMicroseconds(100);

    private TimeSpan DiskJob => plan.Disk.LatencyMax * (plan.Disk.Stall > 0 ? 10 : 1);

    /// <returns>A description of what cost too much, or null if nothing did or the cluster is not suitable for the checks.</returns>
    public string? FindExcess()
    {
        SimulatedNode[] voters = [.. world.Nodes.ToArray().Where(node => world.Members.IsVoter(node.Id))];
        bool isQuick = (Hop * 3) + (DiskJob * 2) < plan.Node.Raft.ElectionTimeoutMin / 2 && plan.Network.BytesPerSecond == 0 && plan.TimeoutsOfFirst == 1;
        bool isHealthy = voters.Length >= 3 && voters.All(node => world.TakesPart(node) && node is { IsIncomplete: false, IsWitness: false });
        if (!isQuick || !isHealthy || Array.Find(voters, node => node.IsLeader) is not { } leader) return null;
        SimulatedNode follower = voters.First(node => node != leader);
        return FindSlowRequest(leader) ?? FindSlowRequest(follower) ?? FindCostlyAbsence(leader, follower) ?? FindLostLease(follower, voters)
            ?? FindCostlyTransfer(leader, follower) ?? FindCostlyElection(follower);
    }

    /// <summary>
    /// Checks request latency. A read takes four hops. A write takes four hops and a job on each of two disks, either of which may be busy. Both may wait for a
    /// batch to form. A follower may learn of the commit only with the next heartbeat.
    /// </summary>
    private string? FindSlowRequest(SimulatedNode node)
    {
        TimeSpan heartbeat = plan.Node.Raft.HeartbeatInterval;
        TimeSpan read = (Hop * 6) + (heartbeat / 4);
        foreach (ReadConsistency consistency in Enum.GetValues<ReadConsistency>())
        {
            int served = node.OwnReadsServed;
            node.AskForRead(consistency);
            if (!IsWithin(read, () => node.OwnReadsServed > served)) return $"a {consistency} read at {node.Id} takes more than {read}";
        }

        long committed = world.Checker.CommittedCount;
        TimeSpan bound = read + (DiskJob * 4) + (node.IsLeader ? TimeSpan.Zero : heartbeat * 2);
        node.Propose(1);
        world.Watcher?.OnNode(world.Queue.Now, node, EventKind.Fault);
        if (!IsWithin(bound, () => node.Node!.AppliedIndex > committed)) return $"a write at {node.Id} takes more than {bound}";
        return WaitUntilAtRest();
    }

    /// <summary>
    /// Checks that isolating a follower causes no new term, and that the follower then receives its missing entries only once. Alternatively it may receive a
    /// snapshot, and a second one that replaces the first in the meantime.
    /// </summary>
    private string? FindCostlyAbsence(SimulatedNode leader, SimulatedNode follower)
    {
        long term = world.HighestTerm();
        int committed = world.Checker.CommittedCount;
        int cut = world.Network.Cut(Shapes.Isolate(world.Nodes.Length, follower.Position));
        leader.Propose(MissedEntries);
        world.RunUntil(world.Queue.Now + (Timeout * 3));
        (long bytes, int snapshots) = (follower.BulkBytesReceived, follower.SnapshotsReceived);
        world.Network.Heal(cut);
        if (WaitUntilAtRest() is { } restless) return restless;
        if (world.HighestTerm() != term || !leader.IsLeader)
            return $"{leader.Id} could reach a quorum, but has lost term {term} because {follower.Id} was cut off";
        (bytes, snapshots) = (follower.BulkBytesReceived - bytes, follower.SnapshotsReceived - snapshots);
        long snapshot = leader.Node!.Raft.Snapshot.Bytes;

        // The cluster may commit entries of its own in the meantime, such as a node's report, and the follower needs those too.
        Entry[] others = [.. world.Checker.EntriesThrough(world.Checker.CommittedAt(world.Checker.CommittedCount)).Skip(committed + MissedEntries)];
        long needed = (MissedEntries * FrameBytesMax) + others.Sum(entry => FrameBytesMax + entry.Payload.Length)
            + (snapshots * (snapshot + ((2 + (snapshot / plan.Node.Snapshots.ChunkBytes)) * FrameBytesMax)));

        // A frame that overtakes another is rejected and resent, which never happens on a production connection.
        bool isTooCostly = snapshots > 2 || (plan.Network.KeepsOrder && bytes > 2 * needed);
        return isTooCostly ? $"{follower.Id} lacked {MissedEntries + others.Length} entries, but was sent {snapshots} snapshots and {bytes} bytes" : null;
    }

    /// <summary>
    /// Checks that a frozen follower does not cause the loss of a lease, even if the lease would expire before the router would abandon a silent node on its
    /// own.
    /// </summary>
    private string? FindLostLease(SimulatedNode follower, SimulatedNode[] voters)
    {
        if (plan.Workload is not { LockHolders: > 0, ClientCount: > 0 } || !world.States.At(world.States.LastIndex).Store.HasHistory) return null;
        TimeSpan timeToLive = LockHolders.TimeToLiveOf((Timeout * 8) + (plan.Node.OwnSession.RetryInterval * 24));
        ClientRouterOptions router = NativeClientPlan.RouterOf(plan) with { SilenceTimeout = timeToLive };
        int[] nodes = [.. voters.OrderBy(node => node != follower).Select(node => node.Position)];
        LockHolder holder = world.Holders.Start(new HolderPlan(nodes, router, timeToLive, HoldTimeMax: null));

        // A quota may reject the holder's key.
        if (IsWithin(timeToLive, () => holder.HeldKey is not null) && holder.Node == follower.Id)
        {
            string? key = holder.HeldKey;
            follower.PausedUntil = world.Queue.Now + timeToLive;
            if (IsWithin(timeToLive, () => holder.HeldKey != key))
                return $"a lease of {timeToLive.TotalSeconds:F3} s is lost because the follower {follower.Id} is frozen";
            world.Contents.Add(Quantity.FrozenFollowers);
        }

        holder.Release();
        bool isRevoked = IsWithin(timeToLive, () => holder.IsIdle);
        holder.Stop();
        return isRevoked ? WaitUntilAtRest() : "a lease that was released is not revoked";
    }

    private string? FindCostlyTransfer(SimulatedNode leader, SimulatedNode follower)
    {
        long term = world.HighestTerm();
        leader.TransferLeadership(follower.Id);
        return IsWithin(Timeout, () => follower.IsLeader) && world.HighestTerm() == term + 1
            ? WaitUntilAtRest()
            : $"a transfer to {follower.Id} takes more than one term";
    }

    /// <summary>Checks that an isolated leader is replaced, steps down, and causes no new term when it reconnects.</summary>
    private string? FindCostlyElection(SimulatedNode leader)
    {
        long term = world.HighestTerm();
        long committed = world.Checker.CommittedCount;
        int cut = world.Network.Cut(Shapes.Isolate(world.Nodes.Length, leader.Position));
        if (!IsWithin(Timeout * 3, () => !leader.IsLeader)) return $"{leader.Id} is cut off, but continues to lead";
        if (!IsWithin(Timeout * TermsMax * 2, () => world.Checker.CommittedCount > committed) || world.HighestTerm() > term + TermsMax)
            return $"the loss of {leader.Id} in term {term} takes more than {TermsMax} elections";
        world.RunUntil(world.Queue.Now + Timeout);
        term = world.HighestTerm();
        world.Network.Heal(cut);
        return WaitUntilAtRest() ?? (world.HighestTerm() == term ? null : $"{leader.Id} is back, and has ended term {term}");
    }

    private string? WaitUntilAtRest() => IsWithin(waitLimit, () => Settlement.AtRest(world)) ? null : "the cluster does not settle after one fault or request";

    private bool IsWithin(TimeSpan time, Func<bool> isSo) => world.RunUntil(world.Queue.Now + time, isSo);
}
