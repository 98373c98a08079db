using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Decides when the producers of one state machine's work are held back: first its callers, then its timers and calls (U14). What handlers send is
/// never held back, because that works the backlog off.
/// </summary>
internal sealed class MachineRoom(StateMachineSet set, Replica replica, ServiceFeeds feeds, RaftNode raft, INetwork network, NodeOptions options)
{
    /// <summary>A state of this part of the heap can fill it: a small number takes 2 bytes as JSON, and some 50 in an immutable collection.</summary>
    public const int LargeStateShare = 64;

    private (int Changes, bool IsAny) _shortages = (-1, false);

    /// <summary>Whether its own events, or those of a service that it feeds, are so far behind that nothing may be added by time alone.</summary>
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

    /// <summary>Whether any member has announced a full heap. Every command asks, so the announcements are searched only after they have changed.</summary>
    private bool IsAnyHeapShort
    {
        get
        {
            if (_shortages.Changes != set.Changes)
                _shortages = (set.Changes, set.Registry.Programs.Values.Any(static program => program.Machines.Values.Any(static code => code.Shortage.HeapBytes > 0)));
            return _shortages.IsAny;
        }
    }

    /// <summary>Why a caller may not add to the state machine; null: it may.</summary>
    public Refusal? RefusalOfGrowth(TimeSpan now)
    {
        if (EventsOf(replica) is { Blocker: { } handler } events)
            return new(CommandStatus.StorageFull, RefusalCause.EventBound) { Machine = replica.Name, Subject = $"{handler.Id}", Amount = handler.Pending, Limit = events.BytesMax };
        if (FindShortage(replica, now) is var (voter, shortage))
        {
            return shortage.IsCertain ? new(CommandStatus.StorageFull, RefusalCause.HeapFull) { Machine = replica.Name, Node = voter, Limit = shortage.HeapBytes }
                : new Refusal(CommandStatus.NoLeader, RefusalCause.HeapBeingMeasured) { Machine = replica.Name }.At(voter);
        }

        foreach (Replica fed in feeds.FedBy(replica))
        {
            if (IsQueueLong(fed) || FillsHeap(fed, now)) return new(CommandStatus.StorageFull, RefusalCause.FedMachineFull) { Machine = replica.Name, Subject = fed.Name };
        }

        return null;
    }

    /// <summary>Whether timers wait for memory. A heap that the state itself fills does not hold them, for they may be what shrinks it.</summary>
    public bool HoldsTimers(TimeSpan now)
    {
        foreach (Replica fed in feeds.FedBy(replica))
        {
            if (HasLargeBacklog(fed, now)) return true;
        }

        return HasLargeBacklog(replica, now);
    }

    /// <summary>A member that is gone keeps nothing, and must not stop the others.</summary>
    public bool IsHeard(NodeId member, TimeSpan now) =>
        raft.IsLeader ? now - raft.ProgressOf(member)?.HeardAt < 3 * options.Raft.ElectionTimeoutMax : network.IsConnected(member);

    /// <summary>Null: it stores no events, or has halted. A halted service takes no command, so its feeders reach their own bounds.</summary>
    private static EventLog? EventsOf(Replica machine) => machine.IsRunning ? machine.Code?.Service?.Applied.Events : null;

    /// <summary>What this state machine's handlers have passed on counts as if it still waited here, so a queue may hold both bounds.</summary>
    private bool IsQueueLong(Replica machine) => EventsOf(machine) is { Blocker: not null } events && events.Bytes - events.BytesMax > EventsOf(replica)?.BytesMax;

    private bool HasLargeBacklog(Replica machine, TimeSpan now) =>
        machine.IsRunning && FindShortage(machine, now) is var (_, shortage) && machine.Code?.Service?.Applied.BacklogBytes >= shortage.HeapBytes / LargeStateShare;

    private bool FillsHeap(Replica machine, TimeSpan now) => machine.IsRunning && FindShortage(machine, now) is (_, { IsCertain: true });

    /// <summary>Members announce a full heap in the log, so every node knows the reason. As for the store, only the voters in reach count.</summary>
    private (NodeId Voter, MemoryShortage Shortage)? FindShortage(Replica machine, TimeSpan now)
    {
        if (!IsAnyHeapShort) return null;
        foreach (NodeId voter in set.Registry.Voters)
        {
            if (set.Registry.CodeOf(voter, machine.Name) is { Shortage: { HeapBytes: > 0 } shortage } && (voter == raft.Id || IsHeard(voter, now))) return (voter, shortage);
        }

        return null;
    }
}
