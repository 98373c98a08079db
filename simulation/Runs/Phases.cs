using System.Globalization;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Archives;
using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Runs;

/// <summary>
/// The final phases of every run. The faults end for a quorum, the clients must complete their remaining operations, and the cluster must settle and stay
/// stable. Then the history is checked.
/// </summary>
internal static class Phases
{
    private const int SuccessesRequired = 3;

    /// <summary>Ends the safety phase, and runs the remaining phases.</summary>
    public static Ending Finish(SimulatedWorld world, RunPlan plan)
    {
        world.Settle();
        if (plan.LastingFault == LastingFault.SlowCommands) return new SlowdownRun(world, plan).Run();
        if (plan.LastingFault != LastingFault.None && plan.Workload.ClientCount > 0) return new LastingFaultRun(world, plan).Run();
        string stuck = Recover(world, plan);
        if (stuck.Length == 0) return world.Branches.HasForked ? new Ending(RunVerdict.Unrecoverable, DescribeLoss(world)) : Ending.Passed;

        // Lost data can justify a lack of progress. It does not justify an excessive cost, leftover data or unrepaired corruption.
        if (!stuck.StartsWith("LIVE", StringComparison.Ordinal)) return Ending.StuckIf(stuck);
        if (world.Exemptions.Liveness.Take(stuck) is not { } reason) return Ending.StuckIf(stuck);

        // By design, no node can continue. The responses that were given up to this point are still checked.
        CompareDigests(world);
        world.Machine?.CheckContexts();
        CreateArchiveChecker(world, plan)?.CheckAll();
        world.Restores.CheckAll();
        string undecided = CheckHistory(world);
        return undecided.Length > 0 ? Ending.StuckIf(undecided) : new Ending(RunVerdict.Unrecoverable, reason);
    }

    public static string DescribeLoss(SimulatedWorld world)
    {
        int lost = world.Branches.All.SelectMany(branch => branch.Positions).Distinct().Count(position => !world.States.Contains(position));
        return $"an accepted loss has cost {lost} committed entries, and the cluster has continued without them";
    }

    /// <summary>Runs the phases in which a quorum is healthy. Returns a description of what the cluster failed to do, or an empty string.</summary>
    private static string Recover(SimulatedWorld world, RunPlan plan)
    {
        foreach (SimulatedClient client in world.Clients) client.SetGoal(SuccessesRequired);

        // Allow time for an election, for an earlier operation that is abandoned at its deadline, and for the required operations.
        TimeSpan bound = (plan.Node.Raft.ElectionTimeoutMax * 60) + (plan.Workload.ThinkTimeMax * SuccessesRequired * 2) + plan.Faults.DurationMax
            + (BacklogTime(world, plan) * 3);
        bool isDone = world.RunUntil(world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 60), () => AllDone(world));
        if (!isDone && world.LeaderOr(-1) < 0)
        {
            world.AcceptLosses();

            // The clients have lengthened their timeouts while there was no leader, and a write with an unknown outcome may be retried for that long.
            bound += world.Clients.ToArray().Select(static client => client.Timeout).DefaultIfEmpty().Max();
        }

        // Two services that respond to each other never stop by themselves. A slow member would then never catch up, serve its clients or be promoted.
        if (plan.Machine?.CreatePartner is not null) world.Machine!.MayRunTimersAndCalls = false;

        // No node can become the leader in this state, so there is no backlog to wait for.
        ExemptionTracker exemptions = world.Exemptions;
        if (!isDone && (exemptions.Liveness.LacksQuorumOfDisks || exemptions.DivergedStates.LacksCorrectMajority
            || (exemptions.Liveness.IsOnlyWitnessLeft && !world.HasAcceptedLoss)))
            bound = plan.Node.Raft.ElectionTimeoutMax * 60;
        if (!isDone && !world.RunUntil(world.Queue.Now + bound, () => AllDone(world)))
            return $"LIVE no progress within {bound.TotalSeconds:F3} s after healing: {Describe(world)}";
        world.EmptyAbandoned();

        // The log may overtake a snapshot that is being transferred, and then another snapshot has to follow. If leaders mistake their slow disks for hanging
        // ones, each election restarts the transfer, and adds an entry that may trigger the next snapshot.
        TimeSpan quiet = ((plan.Node.Raft.ElectionTimeoutMax * 20) + BacklogTime(world, plan) + TransferTime(world, plan))
            * (ExemptionTracker.DisksMayHang(plan) ? 4 : 1);

        // States are compared at a rate that depends on the disk, and a halted replica polls its peers with increasing backoff.
        if (world.Machine is { } machineChecker)
            quiet += (plan.Node.DigestInterval * 8) + (plan.Disk.LatencyMax * 1000) + (plan.Node.Raft.ElectionTimeoutMax * (machineChecker.MayHalt ? 150 : 0));
        if (EmptyMemberOutcomeChecker.FindUnreplaced(world, plan, quiet * 3) is { Length: > 0 } empty) return empty;
        if (plan.HasAddresses && AdminRequestOutcomeChecker.FindUnsettled(world, plan, quiet * 3) is { Length: > 0 } unsettled) return unsettled;
        if (ServiceLivenessChecker.FindUndone(world, quiet) is { Length: > 0 } undone) return undone;
        if (StoreMaintenanceChecker.FindUnexpired(world, plan, quiet) is { Length: > 0 } untended) return untended;
        if (!world.RunUntil(world.Queue.Now + quiet, () => AtRest(world)))
            return $"LIVE not at rest within {quiet.TotalSeconds:F3} s of quiet: {Describe(world)}";

        // A leader whose disk hangs permanently may have only just issued its last write, and takes some time to step down. A long-delayed message that tells
        // its receiver to take over can also still change the leader.
        TimeSpan late = plan.Network.LateMax > plan.Node.Raft.ElectionTimeoutMax * 3 ? plan.Network.LateMax : plan.Node.Raft.ElectionTimeoutMax * 3;
        world.RunUntil(world.Queue.Now + late);
        if (!world.RunUntil(world.Queue.Now + quiet, () => AtRest(world)))
            return $"LIVE not at rest any more after {quiet.TotalSeconds:F3} s of quiet: {Describe(world)}";
        long term = world.HighestTerm();

        // A leader also writes on its own initiative, for example to compact old history. Only then does it discover that its disk hangs.
        bool mayHandOver = world.LeaderOr(-1) is >= 0 and var leader && world.Nodes[leader].Aftermath == Aftermath.DiskHangs;
        TimeSpan peace = plan.Node.Raft.ElectionTimeoutMax * 10;
        world.Passes.OnIdlePeriodStarted();
        var leases = new LeaseWatch(world, plan);
        world.RunUntil(world.Queue.Now + peace, leases.Observe);
        string busy = world.Passes.FindBusy(peace);
        bool isPeace = world.HighestTerm() <= term + (mayHandOver ? 1 : 0) || world.Exemptions.ExemptsElections(world.HighestTerm() - term);
        if (!isPeace || !world.RunUntil(world.Queue.Now + (isPeace ? quiet : TimeSpan.Zero), () => AtRest(world)))
            return $"LIVE unstable leadership: term {term} has become {world.HighestTerm()} although a quorum has no faults: {Describe(world)}";

        if (busy.Length > 0) return busy;
        string withoutLease = leases.FindLeaseShortfall();
        if (withoutLease.Length > 0) return withoutLease;
        if (CreateArchiveChecker(world, plan)?.FindLag(quiet) is { Length: > 0 } lag) return lag;

        // An election at the very end may have triggered another snapshot, which takes time on a slow disk.
        world.RunUntil(world.Queue.Now + quiet, () => AtRest(world) && !LeftoverChecker.IsSnapshotDue(world, plan));
        string leftover = LeftoverChecker.FindLeftoversAfterSaves(world, plan, quiet);
        if (leftover.Length > 0) return leftover;
        if (DiskSpaceChecker.FindWaste(world, plan, quiet) is { Length: > 0 } waste) return waste;
        if (world.Administrators.FindDisabledAuthentication() is { Length: > 0 } open) return open;
        world.CheckResponses();
        world.Divergence.CheckEnd(world);
        string uncompared = DigestComparisonChecker.FindUncompared(world, quiet);
        if (uncompared.Length > 0 && !world.Exemptions.DivergedStates.ExemptsUndecided()) return uncompared;
        string corruption = ScrubChecker.FindCorruption(world, plan);
        if (corruption.Length > 0) return corruption;
        return Operate(world, plan, bound, quiet);
    }

    /// <summary>Applies operator actions and single faults to the settled cluster, and then runs the final checks.</summary>
    private static string Operate(SimulatedWorld world, RunPlan plan, TimeSpan bound, TimeSpan quiet)
    {
        if (SettledClusterChecker.FindFailure(world, plan) is { Length: > 0 } failure) return $"{failure}: {Describe(world)}";
        if (new CostBoundChecker(world, plan, quiet).FindExcess() is { } excess) return $"PRICE {excess}: {Describe(world)}";
        string handOver = HandOver(world, plan, bound);
        if (handOver.Length > 0) return handOver;
        string rejected = MembershipChangeChecker.FindRejectedChange(world, plan);
        if (rejected.Length > 0) return rejected;
        string unreplaced = ReplacementOutcomeChecker.FindUnreplaced(world, quiet * 3);
        if (unreplaced.Length > 0) return unreplaced;
        if (plan.HasAddresses && AdminRequestOutcomeChecker.FindUndone(world, plan, quiet * 3) is { Length: > 0 } undone) return undone;
        world.States.CheckEncoding();
        if (MembershipChangeChecker.FindNoUpgrade(world, quiet) is { Length: > 0 } notUpgraded) return notUpgraded;
        if (DiskSpaceChecker.FindWasteAfterDeletions(world, plan, quiet) is { Length: > 0 } waste) return waste;
        if (CreateArchiveChecker(world, plan)?.FindLag(quiet) is { Length: > 0 } lag) return lag;
        CompareDigests(world);
        CheckCounters(world);
        world.Machine?.CheckContexts();
        CreateArchiveChecker(world, plan)?.CheckAll();
        world.Restores.CheckAll();
        return CheckHistory(world);
    }

    private static ArchiveRestoreChecker? CreateArchiveChecker(SimulatedWorld world, RunPlan plan) =>
        world.Archive is { } archive ? new ArchiveRestoreChecker(world, plan, archive) : null;

    /// <summary>Transfers leadership in a settled cluster while no client writes. The new leader must take over immediately and serve reads.</summary>
    private static string HandOver(SimulatedWorld world, RunPlan plan, TimeSpan bound)
    {
        // If disks are slower than elections, most transfers time out, though not all, because each needs two writes that take up to an election timeout. The
        // next election may not succeed immediately either, if it needs every remaining node and each vote waits for such a write. Its winner may also be
        // unable to reach the first target.
        TimeSpan elections = plan.Node.Raft.ElectionTimeoutMax * (ExemptionTracker.DisksMayHang(plan) ? 240 : 60);
        string failed = "";
        SimulatedNode? target = null;
        for (int attempt = AttemptsAtHandOver(plan); attempt > 0; attempt--)
        {
            if (!world.RunUntil(world.Queue.Now + elections, () => world.LeaderOr(-1) >= 0 && AtRest(world)))
                return $"LIVE no node leads after a transfer: {Describe(world)}";
            SimulatedNode leader = world.Nodes[world.LeaderOr(-1)];
            if (leader == target) return CheckReadsWithoutWrites(world, bound);
            target = SuccessorOf(world, leader);
            if (target is null) return "";
            leader.TransferLeadership(target.Id);
            if (world.RunUntil(world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 2), () => target.IsLeader)) return CheckReadsWithoutWrites(world, bound);
            failed = $"LIVE {target.Id} was chosen to lead, but does not: {Describe(world)}";
        }

        return failed;
    }

    /// <summary>
    /// Returns how often to attempt the transfer. An election takes two writes and three messages. If that can exceed the election timeout, success is a matter
    /// of luck.
    /// </summary>
    private static int AttemptsAtHandOver(RunPlan plan) =>
        (plan.Disk.LatencyMax * 2) + (plan.Network.DelayMax * 3) > plan.Node.Raft.ElectionTimeoutMin ? 30 : 6;

    /// <summary>
    /// Returns a healthy voter that is connected to the leader in both directions, or null if there is none or the leader is not in a state to transfer
    /// leadership.
    /// </summary>
    public static SimulatedNode? SuccessorOf(SimulatedWorld world, SimulatedNode leader)
    {
        if (leader.Aftermath is not (Aftermath.Whole or Aftermath.OneLink)) return null;
        foreach (SimulatedNode node in world.Nodes)
        {
            bool isLinked = !world.Network.IsCut(leader.Position, node.Position) && !world.Network.IsCut(node.Position, leader.Position);
            if (node != leader && !node.IsWitness && world.TakesPart(node) && world.Members.IsVoter(node.Id) && isLinked) return node;
        }

        return null;
    }

    private static string CheckReadsWithoutWrites(SimulatedWorld world, TimeSpan bound)
    {
        foreach (SimulatedClient client in world.Clients) client.SetGoal(1, readsOnly: true);
        return world.RunUntil(world.Queue.Now + bound, () => AllDone(world)) ? "" : $"LIVE there are no writes, and reads get no response: {Describe(world)}";
    }

    /// <summary>
    /// Returns how long the slowest node may need to apply its backlog at the slowest rate that the plan allows: one message per round trip, through a disk
    /// that stalls. An example is 155 entries at 80 ms each.
    /// </summary>
    private static TimeSpan BacklogTime(SimulatedWorld world, RunPlan plan)
    {
        long last = 0;
        long first = long.MaxValue;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node.Node is not { } running) continue;
            last = Math.Max(last, running.Raft.LastIndexOfLog());
            first = Math.Min(first, running.AppliedIndex);
        }

        TimeSpan perMessage = (plan.Network.DelayMax * 2) + (plan.Disk.LatencyMax * 4) + (plan.Disk.LatencyMax * (20 * plan.Disk.Stall));
        long remainingOperations = plan.Workload.ClientCount * (SuccessesRequired + 2);
        return (perMessage * (Math.Max(0, last - first) + remainingOperations)) + TransferTime(world, plan);
    }

    /// <summary>Returns how long it may take to transfer the largest snapshot, one chunk at a time, at the slowest rate that the plan allows.</summary>
    private static TimeSpan TransferTime(SimulatedWorld world, RunPlan plan)
    {
        long bytes = 0;
        foreach (SimulatedNode node in world.Nodes) bytes = Math.Max(bytes, node.Node?.Raft.Snapshot.Bytes ?? 0);
        SnapshotPolicy policy = plan.Node.Snapshots;

        // No frame is lost once the faults have ended. The plan's loss rates must not count here, because a recorded scenario does not have them.
        TimeSpan perChunk = (plan.Network.DelayMax * 3) + (plan.Disk.LatencyMax * 4);
        TimeSpan paced = policy.BytesPerSecondMax > 0 ? TimeSpan.FromSeconds((double)bytes / policy.BytesPerSecondMax) : TimeSpan.Zero;
        int chunkBytes = Math.Min(policy.ChunkBytes, plan.Node.Limits.Of(StepLimit.UnprovenBytes, int.MaxValue) / 4);
        return (perChunk * ((bytes / chunkBytes) + 4)) + paced;
    }

    private static bool AllDone(SimulatedWorld world)
    {
        foreach (SimulatedClient client in world.Clients)
        {
            if (!client.IsDone) return false;
        }

        return true;
    }

    /// <summary>
    /// Returns whether every healthy node that receives the leader's messages has applied everything that any of them has, and has no pending work. A leader
    /// still counts if a minority does not receive its messages.
    /// </summary>
    public static bool AtRest(SimulatedWorld world)
    {
        long last = -1;
        int leader = world.LeaderOr(-1);
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || (leader >= 0 && world.Network.IsCut(leader, node.Position))) continue;
            if (node.Node is not { } running) return false;
            if (last < 0) last = running.Raft.LastIndexOfLog();
            if (running.Raft.LastIndexOfLog() != last || (running.AppliedIndex != last && !world.Exemptions.Liveness.IsRepairPostponed(node))) return false;
            if (running.PendingWrites != 0 || running.PendingReads != 0 || !MachineOperator.IsAtRest(node)) return false;
        }

        return true;
    }

    /// <summary>Checks that nodes that have applied the same entries have the same state.</summary>
    public static void CompareDigests(SimulatedWorld world)
    {
        MachineOperator.CompareReplicas(world);

        // A session keeps the reply of its own node's replica. If one was halted or wrong at the time, only the stores can be compared.
        bool maySessionsDiffer = world.Machine?.All.Any(machineChecker => machineChecker.HaveRepliesDiffered) == true;
        var digests = new Dictionary<LogPosition, (NodeId Node, ulong Digest)>();
        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.Node is not { } running || node.HasDiverged || node.HasForeignDirectory || node.LacksData) continue;
            ulong digest = maySessionsDiffer ? node.ComputeStoreDigest() + (ulong)running.Sessions : running.ComputeDigest();
            LogPosition applied = node.Branch.PositionAt(running.AppliedIndex);
            if (!digests.TryAdd(applied, (node.Id, digest)) && digests[applied].Digest != digest)
            {
                throw new ViolationException(
                    $"SMS {node.Id} and {digests[applied].Node} have applied {running.AppliedIndex} entries and differ");
            }
        }
    }

    /// <summary>Checks the final values of the counters, on the node that has applied the most entries.</summary>
    private static void CheckCounters(SimulatedWorld world)
    {
        SimulatedNode? best = null;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.HasForeignDirectory || node.LacksData || node.Node is not { } running || node.Branch != world.States) continue;
            if (running.AppliedIndex > (best?.Node?.AppliedIndex ?? -1)) best = node;
        }

        world.Counters.CheckEnd(key => long.TryParse(best?.ValueOf(key), CultureInfo.InvariantCulture, out long count) ? count : 0);
    }

    public static string CheckHistory(SimulatedWorld world)
    {
        foreach (History history in world.Histories.All)
        {
            LinearizabilityResult result = LinearizabilityChecker.Check(history, LinearizabilityModel.KeyValue);
            if (result.Verdict == Verdict.NotLinearizable) throw new ViolationException($"LIN {result}");
            if (result.Verdict == Verdict.Undecided) return $"LIN undecided: {result}";
        }

        return "";
    }

    /// <summary>Describes the state of every node and client, to explain a lack of progress.</summary>
    public static string Describe(SimulatedWorld world)
    {
        var parts = new List<string>();
        foreach (SimulatedNode node in world.Nodes)
        {
            parts.Add(node.Node is { } running
                ? $"{node.Id} {running.Raft.Role} term {running.Raft.Term} last {running.Raft.Log.Last} durable {running.Raft.DurableIndex} commit "
                    + $"{running.Raft.CommitIndex} applied {running.AppliedIndex} writes {running.PendingWrites} reads {running.PendingReads} members "
                    + $"{running.Raft.Membership} by {running.Raft.MembershipIndex}"
                : $"{node.Id} down");
            if (node.Node is { Raft: { IsRecovering: true } lossy }) parts[^1] += $" recovering ({lossy.Recovery}{(lossy.Counts ? ", loss accepted" : "")})";
            if (node.Node is { Raft.IsAbandoned: true }) parts[^1] += " abandoned";
            parts[^1] += MachineOperator.Describe(node);
            if (node.IsWitness) parts[^1] += " witness";
            if (node.Node is { Raft.IsRoomShort: true } full) parts[^1] += $" low on disk space (log from {full.Raft.Log.FirstIndex}, {DescribeFiles(node)})";
            if (node.Node is { Raft: { IsLeader: true } raft }) parts[^1] += DescribePeers(raft);
            if (node.Aftermath != Aftermath.Whole) parts[^1] += $" (left {node.Aftermath})";
        }

        foreach (SimulatedClient client in world.Clients) parts.Add(client.Describe());
        return string.Join("; ", parts);
    }

    /// <summary>Lists the node's files and their lengths.</summary>
    private static string DescribeFiles(SimulatedNode node)
    {
        using SimulatedDisk copy = node.Disk.Copy();
        return string.Join(", ", copy.List().Select(name =>
        {
            using IDiskFile file = copy.Open(name);
            return $"{name} {file.Length}";
        }));
    }

    private static string DescribePeers(RaftNode leader)
    {
        string text = "";
        foreach (PeerProgress peer in leader.Peers)
        {
            if (peer.Match == leader.Log.LastIndex && peer.Counts) continue;
            text += $" ({peer.Id} {peer.State} match {peer.Match} next {peer.Next}";
            if (!peer.Counts) text += peer.IsReplaced ? ", replaced" : peer.IsAbandoned ? ", abandoned" : ", recovering";
            if (peer.Transfer is { } transfer)
                text += $", {transfer.Snapshot}, {transfer.Confirmed} confirmed, {(transfer.IsAsking ? "asks" : $"next {transfer.Next}")}";
            text += ")";
        }

        return text;
    }

    private static long LastIndexOfLog(this RaftNode raft) => raft.Log.LastIndex;
}
