using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Operators;

/// <summary>
/// The operator's steps from docs/guides/releases.md. It raises a state machine's version, skips a command that fails on every node, and makes the
/// cluster adopt one node's state as the correct one. It requests an adoption only if the replicas dispute the state or no member could supply one, so
/// that an adoption does not hide a replica that fails to recover by itself.
/// </summary>
internal sealed class MachineOperator(SimulatedWorld world, RunPlan plan, StateMachineChecker machineChecker)
{
    private readonly TimeSpan _pause = plan.Node.Raft.ElectionTimeoutMax;
    private readonly CancelingOperator? _canceling = machineChecker.LateResults is null ? null : new(world, plan);
    private TimeSpan _nextAt;
    private TimeSpan? _needsAdoptionSince;
    private TimeSpan? _raisableSince;
    private int _adoptions;

    public string MachineName => machineChecker.Name;

    /// <summary>Whether the operator has requested a skip or an adoption, or a command has been canceled.</summary>
    public bool HasOverruled { get => field || machineChecker.LateResults?.Skips.Count > 0; private set; }

    /// <summary>
    /// Whether a version upgrade should wait for work to be in progress, where it is most likely to cause trouble. The operator waits briefly for a pending
    /// call or, in a service without calls, for a timer.
    /// </summary>
    private bool AwaitsWork => machineChecker.Own.IsService && !world.IsSettled
        && (machineChecker.Own.Responders.IsEmpty ? machineChecker.Data.Timers.Count : machineChecker.Data.PendingCalls.Count) == 0;

    /// <summary>Returns the admin command to send to the leader now, or null if there is none.</summary>
    public MachineControl? Decide(SimulatedNode leader)
    {
        TimeSpan now = world.Queue.Now;
        if (now < _nextAt || ReplicaOn(leader) is not { Record: { IsUsed: true } record } || leader.Node!.Machines is not { Set.IsIsolating: true } manager)
            return null;
        _nextAt = now + _pause;
        StopBlockingNodes(leader, record);

        // An unreachable member may still be recorded as halted on an entry that has since been skipped.
        bool NeedsSkip(MachineFault fault) =>
            fault.Kind == HaltKind.Command && machineChecker.IsPoison(fault.Index)
                && !record.Skipped.Contains(fault.Index) && fault.Index > record.Comparison.AgreedIndex;
        if (record.Halts.Values.FirstOrDefault(halt => NeedsSkip(halt.Fault)) is { } poisoned)
        {
            HasOverruled = true;
            return new MachineControl.Skip(machineChecker.Name, poisoned.Fault.Index);
        }

        if (_canceling?.Decide(leader, machineChecker.Name, record) is { } ofLongWrite) return ofLongWrite;

        // A leader whose durable replica has halted sends no snapshot, so a member that needs one can never offer a current state.
        bool IsStranded(SimulatedNode node) => manager.HasHaltedDurableReplica && node.Node!.Raft.Log.LastIndex < leader.Node.Raft.Log.Base.Index;

        SimulatedNode[] members = [.. world.Nodes.ToArray().Where(node =>
            ReplicaOn(node) is not null && !node.IsWitness && leader.Node.Raft.Membership.IsMember(node.Id)
                && !node.HasForeignDirectory && node.Health.Advice != Advice.ResetAndReplace && IsLinked(leader, node)
            && node.FinalState is not (FinalState.DiskHangs or FinalState.Frozen) && !IsStranded(node))];
        bool isHelpless = record.Comparison.DisputedIndex > 0
            || Array.Exists(members, node => ReplicaOn(node)!.WantsPeerState
                && !Array.Exists(members, other => ReplicaOn(other)!.MayOffer && IsLinked(node, other)));

        // An adoption would end a pending cancellation, so the command would run again instead of being skipped.
        _needsAdoptionSince = isHelpless && !CancelingOperator.AwaitsSkip(record) ? _needsAdoptionSince ?? now : null;
        if (now - _needsAdoptionSince > 6 * _pause && members.Length > 0)
        {
            (_needsAdoptionSince, HasOverruled) = (null, true);
            return new MachineControl.Adopt(machineChecker.Name, members[_adoptions++ % members.Length].Id);
        }

        int Announced(NodeId member) => manager.Set.Registry.CodeOf(member, machineChecker.Name)?.Version ?? 0;
        bool isDue = leader.Node.Raft.Membership.Members.ToArray().All(member => member.IsWitness || Announced(member.Id) > record.Code.Version);

        _raisableSince = isDue ? _raisableSince ?? now : null;
        if (now - _raisableSince < 4 * _pause && AwaitsWork)
        {
            _nextAt = now;
            return null;
        }

        // While faults are injected, the operator also requests upgrades too early, and those must be rejected.
        return isDue || (!world.IsSettled && now.Ticks / _pause.Ticks % 4 == 0) ? new MachineControl.Raise(machineChecker.Name) : null;
    }

    /// <summary>Whether a node's state machines run, and the node has nothing more to find out or report about them.</summary>
    public static bool IsAtRest(SimulatedNode node) => node.CheckedReplicas.All(replica => IsAtRest(node, replica));

    /// <summary>
    /// Checks that the replicas which are serving, and have been compared since their last command, have the same state, even if an incorrect state won the
    /// comparison.
    /// </summary>
    public static void CompareReplicas(SimulatedWorld world)
    {
        IEnumerable<IGrouping<(string Name, long Index), (NodeId Id, CustomState State)>> groups =
            from node in world.Nodes.ToArray()
            where world.TakesPart(node) && !node.LacksData
            from replica in node.CheckedReplicas
            where replica is { Outage: null, IsBusy: false, Record.Comparison: { IsSettled: true, IsStateUnchecked: false, IsStateAgreed: true } }
            where replica.Backlog is not { Count: > 0 }
            let machine = CustomMachine.In(replica.Code!.Machine)
            where machine is not null
            group (node.Id, machine.Published) by (replica.Name, node.Node!.AppliedIndex);
        if (groups.FirstOrDefault(alike => alike.DistinctBy(each => each.State).Count() > 1) is not { } differing) return;
        string nodes = string.Join(", ", differing.Select(each => each.Id));
        throw new ViolationException($"OWN the replicas of {nodes} serve different states at entry {differing.Key.Index}");
    }

    /// <summary>Describes the node's state machines that are not at rest.</summary>
    public static string Describe(SimulatedNode node) => string.Concat(node.CheckedReplicas.Where(replica => !IsAtRest(node, replica)).Select(replica =>
        $" {replica.Name} machine: {replica.Outage ?? "runs"}, {(replica.IsBusy ? "busy, " : "")}halted on [{string.Join(' ', replica.Record.Halts.Keys)}]"
        + (replica.Backlog?.Oldest is { Step: var oldest } ? $", {replica.Backlog.Count} steps from entry {oldest.Index} on are pending" : "")
        + (replica.Record.Cancellation is { } pending ? $", canceling entry {pending.Index} awaits [{string.Join(' ', pending.Awaited)}]" : "")));

    private static bool IsAtRest(SimulatedNode node, Replica replica) => node.LacksData || !node.Node!.Machines!.Set.IsIsolating
        || (replica is { Outage: null, IsBusy: false } && !replica.Record.Halts.ContainsKey(node.Id.Value) && node.Durability?.HasLeftovers(replica) != true
            && replica is { Backlog: not { Count: > 0 }, Record.Cancellation: null } && !replica.Record.FullBacklogs.Contains(node.Id.Value)
            && !(node.IsLeader && replica.Record.Comparison is var comparison
                && (comparison.AreRepliesUnchecked || (comparison.IsStateUnchecked && replica.HasShape))));

    /// <summary>
    /// Stops each follower whose halted replica has queued so much that the leader rejects commands, if a permanent fault keeps it from copying a peer's
    /// state. The leader still hears from such a node, so it rejects commands, and names the node, until an operator acts.
    /// </summary>
    private void StopBlockingNodes(SimulatedNode leader, MachineRecord record)
    {
        foreach (SimulatedNode node in world.Nodes)
        {
            if (node == leader || node.FinalState is not (FinalState.DiskHangs or FinalState.Deaf)) continue;
            if (!(record.Bytes - record.Halts.GetValueOrDefault(node.Id.Value)?.SinceBytes > plan.Node.Snapshots.LogBytesMax / 4)) continue;
            node.FinalState = FinalState.Down;
            node.Crash(Unsynced.Stays);
        }
    }

    private Replica? ReplicaOn(SimulatedNode node) => node.Node?.Machines?.Set.Find(machineChecker.Name);

    private bool IsLinked(SimulatedNode one, SimulatedNode other) =>
        one == other || (!world.Network.IsCut(one.Position, other.Position) && !world.Network.IsCut(other.Position, one.Position));
}
