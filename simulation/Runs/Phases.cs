using System.Globalization;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Archives;
using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Machines.Threads;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Operators;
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
        foreach (SimulatedClient client in world.Clients) client.SetGoal(SuccessesRequired);

        // Two services that respond to each other never stop by themselves. A slow member would then never catch up, serve its clients or be promoted.
        if (plan.Machine?.CreatePartner is not null) world.Machine!.MayRunTimersAndCalls = false;
        try
        {
            if (plan.ExceedsFaultModel) TryToRecover(world, plan);
            else Recover(world, plan);
        }
        catch (StuckException stuck) when (stuck.Message.StartsWith("LIVE", StringComparison.Ordinal))
        {
            // A scenario chooses its own faults, so its plan cannot say whether they exceed the model.
            string? breach = world.Model.FindBreach();
            if (!plan.ExceedsFaultModel && !(world.IsScripted && breach is not null))
                return Ending.StuckIf(breach is null ? stuck.Message : $"{stuck.Message}. The nemesis may have left the fault model: {breach}");
            CheckSafety(world, plan);
            return new Ending(RunVerdict.Unrecoverable, breach ?? "the plan allows faults beyond the fault model, and the cluster has not settled");
        }
        catch (StuckException stuck)
        {
            return Ending.StuckIf(stuck.Message);
        }

        CheckCounters(world);
        CheckSafety(world, plan);
        return world.Branches.HasForked ? new Ending(RunVerdict.Unrecoverable, DescribeLoss(world)) : Ending.Passed;
    }

    public static string DescribeLoss(SimulatedWorld world)
    {
        int lost = world.Branches.All.SelectMany(branch => branch.Positions).Distinct().Count(position => !world.States.Contains(position));
        return $"an accepted loss has cost {lost} committed entries, and the cluster has continued without them";
    }

    /// <summary>Requires the cluster to serve its clients and settle by one deadline, and then to accept the operator's routine work.</summary>
    private static void Recover(SimulatedWorld world, RunPlan plan)
    {
        var deadline = new RecoveryDeadline(world, plan);
        deadline.Await(() => Settlement.FindUnserved(world));
        ServiceLivenessChecker.FinishWork(world, deadline);
        if (world.Transactions is { } transactions) new TransactionLivenessChecker(world, transactions, deadline).Run();
        if (world.Transactions is not null && plan.Application.HasDatabaseThread) new HungDatabaseChecker(world, plan, deadline).Run();
        StoreMaintenanceChecker.ExpireLeases(world, plan, deadline);
        deadline.Await(() => Settlement.FindPending(world, plan));
        DigestComparisonChecker.Compare(world, deadline);
        ArchiveRestoreChecker.Of(world, plan)?.CheckLatest();
        StuckException.ThrowIfAny(world.Administrators.FindDisabledAuthentication());
        world.Divergence.CheckEnd(world);
        StuckException.ThrowIfAny(ScrubChecker.FindCorruption(world, plan));
        if (plan.IsExercised) new Exercises(world, plan).Run();

        deadline = new RecoveryDeadline(world, plan);
        ReplacementOutcomeChecker.ReplaceLostMembers(world, deadline);
        world.States.CheckEncoding();
        MembershipChangeChecker.Upgrade(world, deadline);
        DiskSpaceChecker.DeleteLargestValues(world, plan);
        deadline.Await(() => Settlement.FindPending(world, plan));
        ArchiveRestoreChecker.Of(world, plan)?.CheckLatest();
    }

    /// <summary>Gives a cluster whose faults may have exceeded the model a short time to serve again. If it does, more can be checked.</summary>
    private static void TryToRecover(SimulatedWorld world, RunPlan plan)
    {
        new RecoveryDeadline(world, plan, plan.Node.Raft.ElectionTimeoutMax * 100).Await(
            () => Settlement.FindUnserved(world) ?? (Settlement.AtRest(world) ? null : "LIVE not at rest"));
        DigestComparisonChecker.Compare(world, new RecoveryDeadline(world, plan));
        StuckException.ThrowIfAny(world.Administrators.FindDisabledAuthentication());
        world.Divergence.CheckEnd(world);
        if (world.Divergence.WrongCount > 0 || ArchiveRestoreChecker.Of(world, plan) is not { } archive) return;
        new RecoveryDeadline(world, plan).Await(archive.FindLag);
        archive.CheckLatest();
    }

    private static void CheckSafety(SimulatedWorld world, RunPlan plan)
    {
        CompareDigests(world);
        world.Machine?.CheckContexts();
        _ = world.Transactions?.Outcomes.Update();
        ArchiveRestoreChecker.Of(world, plan)?.CheckAll();
        world.Restores.CheckAll();
        StuckException.ThrowIfAny(CheckHistory(world));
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
            if (node.Node is not null && node.Health.Advice != Advice.None) parts[^1] += $" advises {node.Health.Advice}";
            parts[^1] += MachineOperator.Describe(node);
            if (node.IsWitness) parts[^1] += " witness";
            if (node.Node is { Raft.IsRoomShort: true } full) parts[^1] += $" low on disk space (log from {full.Raft.Log.FirstIndex}, {DescribeFiles(node)})";
            if (node.Node is { Raft: { IsLeader: true } raft }) parts[^1] += DescribePeers(raft);
            if (node.FinalState != FinalState.Whole) parts[^1] += $" (left {node.FinalState})";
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
}
