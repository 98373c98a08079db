using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>What a request, and one fault at a time, may cost a healthy cluster. Asked where links and disks are quick beside an election timeout.</summary>
/// <param name="world">At peace.</param>
/// <param name="plan">Its plan.</param>
/// <param name="patience">How long the slowest node may take to catch up.</param>
internal sealed class PriceJudge(SimulatedWorld world, RunPlan plan, TimeSpan patience)
{
    private const int MissedEntries = 8;

    /// <summary>Of a frame with one of those entries, or beside a part of a snapshot.</summary>
    private const int FrameBytesMax = 160;

    /// <summary>Votes may split by chance, again and again.</summary>
    private const int TermsMax = 12;

    private TimeSpan Timeout => plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>A frame, and the pass that takes it in.</summary>
    private TimeSpan Hop => plan.Network.DelayMax + TimeSpan.FromMicroseconds(100);

    private TimeSpan DiskJob => plan.Disk.LatencyMax * (plan.Disk.Stall > 0 ? 10 : 1);

    /// <returns>What has cost too much; null: nothing, or the cluster is not one to ask.</returns>
    public string? FindExcess()
    {
        SimulatedNode[] voters = [.. world.Nodes.ToArray().Where(node => world.Members.IsVoter(node.Id))];
        bool isQuick = (Hop * 3) + (DiskJob * 2) < plan.Node.Raft.ElectionTimeoutMin / 2 && plan.Network.BytesPerSecond == 0 && plan.TimeoutsOfFirst == 1;
        bool isHealthy = voters.Length >= 3 && voters.All(node => world.TakesPart(node) && node is { IsIncomplete: false, IsWitness: false });
        if (!isQuick || !isHealthy || Array.Find(voters, node => node.IsLeader) is not { } leader) return null;
        SimulatedNode follower = voters.First(node => node != leader);
        return FindSlowRequest(leader) ?? FindSlowRequest(follower) ?? FindDearAbsence(leader, follower) ?? FindLostLease(follower, voters)
            ?? FindDearTransfer(leader, follower) ?? FindDearElection(follower);
    }

    /// <summary>
    /// A read takes four hops, a write four and the jobs of two disks, each of which may be busy. Either may linger for a batch. A follower may learn of the
    /// commit only with the next heartbeat.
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
        return Rest();
    }

    /// <summary>A follower that was cut off costs no term, and gets what it lacks once, or a snapshot and the one that replaces it meanwhile.</summary>
    private string? FindDearAbsence(SimulatedNode leader, SimulatedNode follower)
    {
        long term = world.HighestTerm();
        int cut = world.Network.Cut(Shapes.Isolate(world.Nodes.Length, follower.Position));
        leader.Propose(MissedEntries);
        world.RunUntil(world.Queue.Now + (Timeout * 3));
        (long bytes, int snapshots) = (follower.BulkBytesReceived, follower.SnapshotsReceived);
        world.Network.Heal(cut);
        if (Rest() is { } restless) return restless;
        if (world.HighestTerm() != term || !leader.IsLeader) return $"{leader.Id} was heard by a quorum, and has lost term {term} because {follower.Id} was cut off";
        (bytes, snapshots) = (follower.BulkBytesReceived - bytes, follower.SnapshotsReceived - snapshots);
        long snapshot = leader.Node!.Raft.Snapshot.Bytes;
        long needed = (MissedEntries * FrameBytesMax) + (snapshots * (snapshot + ((2 + (snapshot / plan.Node.Snapshots.ChunkBytes)) * FrameBytesMax)));

        // A frame that overtakes another is refused and sent again, which no connection of production brings about.
        bool isDear = snapshots > 2 || (plan.Network.KeepsOrder && bytes > 2 * needed);
        return isDear ? $"{follower.Id} has lacked {MissedEntries} entries, and got {snapshots} snapshots and {bytes} bytes" : null;
    }

    /// <summary>A follower that freezes costs no lease, also one that is over before the router would leave a silent node by itself.</summary>
    private string? FindLostLease(SimulatedNode follower, SimulatedNode[] voters)
    {
        if (plan.Workload is not { LockHolders: > 0, ClientCount: > 0 } || !world.States.At(world.States.LastIndex).Store.HasHistory) return null;
        TimeSpan timeToLive = LockHolders.TimeToLiveOf((Timeout * 8) + (plan.Node.OwnSession.RetryInterval * 24));
        ClientRouterOptions router = NativeClientPlan.RouterOf(plan) with { SilenceTimeout = timeToLive };
        int[] nodes = [.. voters.OrderBy(node => node != follower).Select(node => node.Position)];
        LockHolder holder = world.Holders.Start(new HolderPlan(nodes, router, timeToLive, HoldTimeMax: null));

        // A quota may refuse its key.
        if (IsWithin(timeToLive, () => holder.HeldKey is not null) && holder.Node == follower.Id)
        {
            string? key = holder.HeldKey;
            follower.PausedUntil = world.Queue.Now + timeToLive;
            if (IsWithin(timeToLive, () => holder.HeldKey != key)) return $"a lease of {timeToLive.TotalSeconds:F3} s is lost because the follower {follower.Id} is frozen";
            world.Contents.Add(Quantity.FrozenFollowers);
        }

        holder.Release();
        bool isRevoked = IsWithin(timeToLive, () => holder.IsIdle);
        holder.Stop();
        return isRevoked ? Rest() : "a lease that was released is not revoked";
    }

    private string? FindDearTransfer(SimulatedNode leader, SimulatedNode follower)
    {
        long term = world.HighestTerm();
        leader.TransferLeadership(follower.Id);
        return IsWithin(Timeout, () => follower.IsLeader) && world.HighestTerm() == term + 1 ? Rest() : $"a transfer to {follower.Id} takes more than one term";
    }

    /// <summary>A leader that is cut off is replaced, steps down, and costs nothing when it is back.</summary>
    private string? FindDearElection(SimulatedNode leader)
    {
        long term = world.HighestTerm();
        long committed = world.Checker.CommittedCount;
        int cut = world.Network.Cut(Shapes.Isolate(world.Nodes.Length, leader.Position));
        if (!IsWithin(Timeout * 3, () => !leader.IsLeader)) return $"{leader.Id} is cut off, and goes on leading";
        if (!IsWithin(Timeout * TermsMax * 2, () => world.Checker.CommittedCount > committed) || world.HighestTerm() > term + TermsMax)
            return $"the loss of {leader.Id} in term {term} takes more than {TermsMax} elections";
        world.RunUntil(world.Queue.Now + Timeout);
        term = world.HighestTerm();
        world.Network.Heal(cut);
        return Rest() ?? (world.HighestTerm() == term ? null : $"{leader.Id} is back, and has ended term {term}");
    }

    private string? Rest() => IsWithin(patience, () => Phases.AtRest(world)) ? null : "one fault or request leaves the cluster without rest";

    private bool IsWithin(TimeSpan time, Func<bool> isSo) => world.RunUntil(world.Queue.Now + time, isSo);
}
