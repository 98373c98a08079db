using DEngine.Core.Members;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Finds a <see cref="LoneHalt"/>: another member has run a state machine without a break since before this node halted it. A halt of that member is a break, and
/// so is its restart. So after a halt everywhere, the nodes that still wait for the mend stay ready beside those that have it.
/// </summary>
/// <remarks>
/// A halt counts from the start of this process at the earliest, because each start may bring other code. If that code fails before it has run the state machine
/// once, a peer's state does not end the halt here: it arrives within moments, and an orchestrator goes on at the first probe that succeeds.
/// </remarks>
/// <param name="set">Of this node.</param>
/// <param name="patience">In this time the other members report a halt that has hit them too, and a node that has found its leader connects to them.</param>
internal sealed class HaltWatch(StateMachineSet set, TimeSpan patience)
{
    private readonly Dictionary<Replica, Trial> _trials = [];

    /// <summary>The members' counts of starts before the log had the start of this node.</summary>
    private (NodeId Member, uint Starts)[] _startsBefore = [];
    private TimeSpan? _connectedBy;

    /// <summary>This node has applied the announcement of its start, so what it applies now is no replay of the past.</summary>
    public bool IsAnnounced { get; set; }

    /// <summary>Call it whenever a replica or the registry may have changed.</summary>
    /// <param name="members">Of the cluster.</param>
    /// <param name="hasLeader">This node knows a leader.</param>
    /// <param name="isConnected">A member that is down reports no halt, and runs nothing.</param>
    /// <param name="now">The instant of the pass.</param>
    /// <returns>Null: no state machine keeps this node from being ready.</returns>
    public LoneHalt? Judge(Membership members, bool hasLeader, Predicate<NodeId> isConnected, TimeSpan now)
    {
        if (!IsAnnounced) _startsBefore = [.. Others()];

        // A node that has just started may reach its leader before the only member that runs the state machine.
        if (hasLeader) _connectedBy ??= now + patience;
        Predicate<NodeId> mayBeUp = now >= _connectedBy ? isConnected : static _ => true;
        LoneHalt? found = null;
        foreach (Replica replica in set.Replicas)
        {
            if (!_trials.TryGetValue(replica, out Trial? trial)) _trials[replica] = trial = new Trial();
            LoneHalt? halt = Judge(replica, trial, members, mayBeUp, now);
            found ??= halt;
        }

        return found;
    }

    private LoneHalt? Judge(Replica replica, Trial trial, Membership members, Predicate<NodeId> mayBeUp, TimeSpan now)
    {
        // A replayed state is hashed beside the loop, and may still turn out to differ.
        if (replica.IsRunning && (trial.HasRun || replica is { IsVerified: true, CodeFault: null }))
        {
            trial.Pass(IsAnnounced);
            return null;
        }

        if (trial.Runners is null) trial.HaltedAt = now;
        trial.Runners = [.. trial.CountsBreaks ? RunnersOf(replica).Intersect(trial.Runners!) : RunnersOf(replica)];
        trial.CountsBreaks = IsAnnounced;

        // The log does not show a halt that a peer's state has covered. Any member that has started after this node may have one too.
        MachineFault? covered = replica.IsRunning ? replica.CodeFault : null;
        if (trial.Runners.Count == 0 || MayBeMajority(members, countsRestarts: covered is not null))
        {
            if (covered is not null) trial.Pass(IsAnnounced);
            return null;
        }

        // A command may halt all replicas at once, and must not take all nodes out of service until their reports are in.
        if (trial.HasRun && replica.Fault?.Kind != HaltKind.Differs && now - trial.HaltedAt < patience) return null;
        NodeId runner = trial.Runners.Find(runner => mayBeUp(runner.Member)).Member;
        return runner.IsNone ? null : new LoneHalt(replica.Name, runner, covered ?? replica.Fault, IsCovered: covered is not null);
    }

    /// <summary>The member that still runs may only lag, or halt another state machine. Halts must never take a majority of the voters out of service.</summary>
    private bool MayBeMajority(Membership members, bool countsRestarts) => members.IsQuorum(voter => voter == set.Node
        || set.Registry.Records.Values.Any(record => record.Halts.ContainsKey(voter.Value))
        || (countsRestarts && Others().Except(_startsBefore).Any(started => started.Member == voter)));

    private IEnumerable<(NodeId Member, uint Starts)> RunnersOf(Replica replica) =>
        Others().Where(other => set.Registry.CodeOf(other.Member, replica.Name) is not null && !replica.Record.Halts.ContainsKey(other.Member.Value));

    private IEnumerable<(NodeId Member, uint Starts)> Others() =>
        set.Registry.Programs.Where(program => program.Key != set.Node.Value).Select(program => (new NodeId(program.Key), program.Value.Starts));

    /// <summary>How one replica has fared since the start of this process.</summary>
    private sealed class Trial
    {
        /// <summary>It has caught up with the present, and left the node ready.</summary>
        public bool HasRun { get; private set; }

        /// <summary>The members that have had no break during its halt, each with its count of starts; null: there is no halt.</summary>
        public List<(NodeId Member, uint Starts)>? Runners { get; set; }

        /// <summary>False while the node replays the past, whose breaks came before this halt.</summary>
        public bool CountsBreaks { get; set; }

        public TimeSpan HaltedAt { get; set; }

        public void Pass(bool isAnnounced) => (HasRun, Runners, CountsBreaks) = (HasRun || isAnnounced, null, false);
    }
}
