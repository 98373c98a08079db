using DEngine.Core.Members;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Detects a <see cref="LoneHalt"/>, which makes this node report that it is not ready: a state machine has halted here, while another member has run it
/// without interruption since before the halt. A halt or a restart of that member counts as an interruption. So after a halt on all nodes, the nodes that
/// are still waiting for the fix stay ready, along with those that have it.
/// </summary>
/// <remarks>
/// A halt counts from the start of this process at the earliest, because each restart may bring different code. If that code fails before it has run the
/// state machine once, the node stays unready even after it has copied a peer's state. Otherwise it would be ready within moments, and an orchestrator would
/// continue to roll out the faulty code at the first probe that succeeds.
/// </remarks>
/// <param name="set">This node's state machines.</param>
/// <param name="patience">
/// The time within which other members report a halt that has also affected them, and within which a node that has found its leader connects to them.
/// </param>
internal sealed class HaltWatch(StateMachineSet set, TimeSpan patience)
{
    private readonly Dictionary<Replica, HaltHistory> _histories = [];

    /// <summary>Each member's startup count from before the log recorded this node's startup.</summary>
    private (NodeId Member, uint Starts)[] _startsBefore = [];
    private TimeSpan? _connectedBy;

    /// <summary>Whether this node has applied the announcement of its own startup, so that the entries it applies now are not a replay of the past.</summary>
    public bool IsAnnounced { get; set; }

    /// <summary>Looks for a state machine that keeps this node from being ready. Call it whenever a replica or the registry may have changed.</summary>
    /// <param name="members">The cluster's membership.</param>
    /// <param name="hasLeader">Whether this node knows a leader.</param>
    /// <param name="isConnected">Tests whether a member is connected. A member that is down reports no halt, but does not run the state machine either.</param>
    /// <param name="now">The time of the pass.</param>
    /// <returns>The halt, or null if no state machine keeps this node from being ready.</returns>
    public LoneHalt? FindLoneHalt(Membership members, bool hasLeader, Predicate<NodeId> isConnected, TimeSpan now)
    {
        if (!IsAnnounced) _startsBefore = [.. Others()];

        // A node that has just started may reach its leader before the only member that runs the state machine.
        if (hasLeader) _connectedBy ??= now + patience;
        Predicate<NodeId> mayBeUp = now >= _connectedBy ? isConnected : static _ => true;
        LoneHalt? found = null;
        foreach (Replica replica in set.Replicas)
        {
            if (!_histories.TryGetValue(replica, out HaltHistory? history)) _histories[replica] = history = new HaltHistory();
            LoneHalt? halt = FindLoneHalt(replica, history, members, mayBeUp, now);
            found ??= halt;
        }

        return found;
    }

    private LoneHalt? FindLoneHalt(Replica replica, HaltHistory history, Membership members, Predicate<NodeId> mayBeUp, TimeSpan now)
    {
        bool isTolerated = IsAnnounced && history.Library.Tolerates(set.Registry, replica.Name, set.Node, replica.Fault, mayBeUp, now);

        // A replayed state is hashed off the event loop, and may still turn out to differ.
        if (replica.IsRunning && (history.HasRun || replica is { IsVerified: true, CodeFault: null }))
        {
            history.ClearHalt(IsAnnounced);
            return null;
        }

        if (history.Runners is null) history.HaltedAt = now;
        history.Runners = [.. history.CountsInterruptions ? RunnersOf(replica).Intersect(history.Runners!) : RunnersOf(replica)];
        history.CountsInterruptions = IsAnnounced;
        if (isTolerated) return null;

        // The log does not show a halt that was hidden by copying a peer's state. Any member that started after this node may have such a halt too.
        MachineFault? covered = replica.IsRunning ? replica.CodeFault : null;
        if (history.Runners.Count == 0 || MayBeMajority(members, countsRestarts: covered is not null))
        {
            if (covered is not null) history.ClearHalt(IsAnnounced);
            return null;
        }

        // A command may halt all replicas at the same time, and must not take all nodes out of service while their reports are still arriving.
        if (history.HasRun && replica.Fault?.Kind != HaltKind.Differs && now - history.HaltedAt < patience) return null;
        NodeId runner = history.Runners.Find(runner => mayBeUp(runner.Member)).Member;
        return runner.IsNone ? null : new LoneHalt(replica.Name, runner, covered ?? replica.Fault, IsCovered: covered is not null);
    }

    /// <summary>
    /// Returns true if a majority of the voters may be affected by halts, because halts must never take a majority out of service. The member that still runs
    /// the state machine may only be lagging, or may halt another state machine. A halt for a missing library does not count, because the members that have
    /// that library keep running, and an update must not stop them yet.
    /// </summary>
    private bool MayBeMajority(Membership members, bool countsRestarts) => members.IsQuorum(voter => voter == set.Node
        || set.Registry.Records.Values.Any(record => record.Halts.GetValueOrDefault(voter.Value) is { Fault.Kind: not HaltKind.Library })
        || (countsRestarts && Others().Except(_startsBefore).Any(started => started.Member == voter)));

    private IEnumerable<(NodeId Member, uint Starts)> RunnersOf(Replica replica) =>
        Others().Where(other => set.Registry.CodeOf(other.Member, replica.Name) is not null && !replica.Record.Halts.ContainsKey(other.Member.Value));

    private IEnumerable<(NodeId Member, uint Starts)> Others() =>
        set.Registry.Announcements.Where(program => program.Key != set.Node.Value).Select(program => (new NodeId(program.Key), program.Value.Starts));

    /// <summary>Tracks the halts of one replica since the start of this process.</summary>
    private sealed class HaltHistory
    {
        /// <summary>Whether the replica has caught up with the present without making the node unready.</summary>
        public bool HasRun { get; private set; }

        /// <summary>
        /// The members that have run without interruption during the replica's halt, each with its startup count, or null if there is no halt.
        /// </summary>
        public List<(NodeId Member, uint Starts)>? Runners { get; set; }

        /// <summary>
        /// Whether interruptions on other members count. It is false while the node replays old entries, because their interruptions came before this halt.
        /// </summary>
        public bool CountsInterruptions { get; set; }

        public TimeSpan HaltedAt { get; set; }

        public LibraryReadiness Library { get; } = new();

        public void ClearHalt(bool isAnnounced) => (HasRun, Runners, CountsInterruptions) = (HasRun || isAnnounced, null, false);
    }
}
