using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Applies backpressure to the producers of one state machine's work: first to its callers, then to its timers and external calls (U14). Commands from handlers
/// are never held back, because they reduce the backlog.
/// </summary>
internal sealed class MachineBackpressure(StateMachineSet set, Replica replica, ServiceFeeds feeds, RaftNode raft, INetwork network, NodeOptions options)
{
    /// <summary>
    /// A state whose size is the heap limit divided by this number can fill the heap: a small number takes 2 bytes as JSON, and about 50 in an immutable
    /// collection.
    /// </summary>
    public const int LargeStateDivisor = 64;

    private (int Changes, bool IsAny) _shortages = (-1, false);

    /// <summary>
    /// Whether the event queue of this state machine, or of a service that its handlers send commands to (that it feeds), is so long that timers and external
    /// calls must not add more work.
    /// </summary>
    public bool HasLongQueue
    {
        get
        {
            foreach (Replica fed in feeds.FedBy(replica))
            {
                if (IsQueueLong(fed)) return true;
            }

            return IsQueueLong(replica);
        }
    }

    /// <summary>
    /// Whether any member has announced a full heap. This is checked for every command, so the announcements are searched only after they have changed.
    /// </summary>
    private bool IsAnyHeapShort
    {
        get
        {
            if (_shortages.Changes != set.Changes)
                _shortages = (set.Changes,
                    set.Registry.Announcements.Values.Any(static program => program.Machines.Values.Any(static code => code.Shortage.HeapBytes > 0)));
            return _shortages.IsAny;
        }
    }

    /// <summary>Returns the reason why a caller may not add data to the state machine, or null if it may.</summary>
    public Rejection? RejectionOfGrowth(TimeSpan now)
    {
        if (EventsOf(replica) is { Blocker: { } handler } events)
            return new(CommandStatus.StorageFull, RejectionCause.EventBound)
            {
                Machine = replica.Name,
                Subject = $"{handler.Id}",
                Amount = handler.Pending,
                Limit = events.BytesMax,
            };
        if (FindShortage(replica, now) is var (voter, shortage))
        {
            return shortage.IsCertain
                ? new(CommandStatus.StorageFull, RejectionCause.HeapFull) { Machine = replica.Name, Node = voter, Limit = shortage.HeapBytes }
                : new Rejection(CommandStatus.NoLeader, RejectionCause.HeapBeingMeasured) { Machine = replica.Name }.At(voter);
        }

        foreach (Replica fed in feeds.FedBy(replica))
        {
            if (IsQueueLong(fed) || FillsHeap(fed, now))
                return new(CommandStatus.StorageFull, RejectionCause.FedMachineFull) { Machine = replica.Name, Subject = fed.Name };
        }

        return null;
    }

    /// <summary>
    /// Returns true if timers must wait for memory. A heap that is filled by the state itself does not hold timers back, because they may be what shrinks the
    /// state.
    /// </summary>
    public bool HoldsTimers(TimeSpan now)
    {
        foreach (Replica fed in feeds.FedBy(replica))
        {
            if (HasLargeBacklog(fed, now)) return true;
        }

        return HasLargeBacklog(replica, now);
    }

    /// <summary>Returns true if a member is reachable. A member that is down accumulates nothing, and must not block the others.</summary>
    public bool IsReachable(NodeId member, TimeSpan now) =>
        raft.IsLeader ? now - raft.ProgressOf(member)?.HeardAt < 3 * options.Raft.ElectionTimeoutMax : network.IsConnected(member);

    /// <summary>
    /// Returns the event log of a state machine, or null if it stores no events or has halted. A halted service accepts no commands, so the services that feed
    /// it reach their own limits.
    /// </summary>
    private static EventLog? EventsOf(Replica machine) => machine.IsRunning ? machine.Code?.Service?.Applied.Events : null;

    /// <summary>
    /// Returns true if the event queue of <paramref name="machine"/> exceeds the sum of its own limit and this state machine's limit. What this state machine's
    /// handlers have passed on counts as if it were still queued here.
    /// </summary>
    private bool IsQueueLong(Replica machine) =>
        EventsOf(machine) is { Blocker: not null } events && events.Bytes - events.BytesMax > EventsOf(replica)?.BytesMax;

    private bool HasLargeBacklog(Replica machine, TimeSpan now) =>
        machine.IsRunning && FindShortage(machine, now) is var (_, shortage)
            && machine.Code?.Service?.Applied.BacklogBytes >= shortage.HeapBytes / LargeStateDivisor;

    private bool FillsHeap(Replica machine, TimeSpan now) => machine.IsRunning && FindShortage(machine, now) is (_, { IsCertain: true });

    /// <summary>
    /// Returns a voter that is short of memory for a state machine, or null if there is none. Members announce a full heap in the log, so every node knows the
    /// reason. As for the store, only reachable voters count.
    /// </summary>
    private (NodeId Voter, MemoryShortage Shortage)? FindShortage(Replica machine, TimeSpan now)
    {
        if (!IsAnyHeapShort) return null;
        foreach (NodeId voter in set.Registry.Voters)
        {
            if (set.Registry.CodeOf(voter, machine.Name) is { Shortage: { HeapBytes: > 0 } shortage } && (voter == raft.Id || IsReachable(voter, now)))
                return (voter, shortage);
        }

        return null;
    }
}
