using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// On the leader, proposes one entry for each timer that is due (U10) and for each external call that is given up, and registers the application's event
/// handlers in the log. It proposes in rounds, and starts a round only when the previous one has been applied. A round bypasses the limits on waiting commands,
/// because an overloaded cluster would otherwise fire no timers.
/// </summary>
internal sealed class ServiceScheduler(MachineManager machines, RaftNode raft, MachineTimer timer, StepLimits limits)
{
    private const int RoundEntriesMax = 1024;

    /// <summary>The size limit of a round until the cost of a state machine's commands is known.</summary>
    private const int FirstRoundEntriesMax = 16;

    private LogPosition _proposed;
    private (long Term, long OffsetMs) _date = (0, long.MinValue);

    /// <summary>When the next entry is due, or null if none is scheduled or this node does not propose it.</summary>
    public TimeSpan? NextDeadline { get; private set; }

    /// <summary>Proposes the entries that are due. Called at the end of a pass.</summary>
    /// <param name="applied">The newest entry that the state machines have applied.</param>
    /// <param name="mayPropose">Whether the node is not stopping, trusts its state, and has capacity for more entries.</param>
    /// <param name="time">The time that state machines would see for an entry that is proposed now. If it is null, nothing is due.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(LogPosition applied, bool mayPropose, ServiceTime? time, TimeSpan now)
    {
        NextDeadline = null;

        // A leader may start attempts before it has applied its first entry, so the date comes from the log.
        if (raft.IsLeader && raft.LoggedDate is { OffsetMs: var offsetMs } && (_date.Term != raft.Term || offsetMs > _date.OffsetMs))
            _date = (raft.Term, offsetMs);
        foreach (Replica replica in machines.Set.Replicas)
        {
            if (replica.Code?.Service is not { } service) continue;
            service.TermDateOffsetMs = _date.OffsetMs;
            service.TermStartIndex = raft.TermStartIndex;
            service.LastDeadlineCheckTime = time?.Elapsed ?? service.LastDeadlineCheckTime;
            if (service.Applied.PendingCalls.Count > 0) service.IsCongested = !mayPropose || machines.GateOf(replica).Backpressure.HasLongQueue;
        }

        if (!mayPropose || !raft.TakesProposals) return;
        if (applied.Term != raft.Term || (_proposed.Term == raft.Term && _proposed.Index > applied.Index)) return;
        foreach (Replica replica in machines.Set.Replicas)
        {
            if (replica.Code?.Service is not { } service || !replica.IsRunning) continue;
            bool isSetUp = service.Applied.Events.Has(service.Setup);
            if (isSetUp && (service.IsHeld || service.Applied is { Timers.Count: 0, PendingCalls.Count: 0 })) continue;
            MachineGate gate = machines.GateOf(replica);
            if (!gate.IsOpen(now)) continue;

            // Timers wait until the handlers are registered, because the handlers would otherwise miss their events.
            if (!isSetUp) Propose(PayloadOf(replica, service.Setup), now);
            else if (time is { } next && !gate.Backpressure.HasLongQueue)
                ProposeDue(replica, new DueEntries(service, next, WithTimers: !gate.Backpressure.HoldsTimers(now)), now);
        }
    }

    private static ReadOnlyMemory<byte> PayloadOf(Replica replica, ServiceCommand command) => command.Encode(replica.Prefix).Fill(0, 0, 0);

    private void ProposeDue(Replica replica, DueEntries due, TimeSpan now)
    {
        if (due.Left is not { } left) return;
        if (left > TimeSpan.Zero)
        {
            // A day is far enough ahead, and keeps the sum from overflowing.
            TimeSpan dueAt = now + TimeSpan.FromTicks(Math.Min(left.Ticks, TimeSpan.TicksPerDay));
            if (!(NextDeadline < dueAt)) NextDeadline = dueAt;
            return;
        }

        ReadOnlyMemory<byte> fire = PayloadOf(replica, new ServiceCommand.Fire());
        MachineCost? cost = timer.CostOf(ClassifiedCommand.Of(replica.Prefix));
        foreach (ServiceCommand entry in due.Take(limits.Of(StepLimit.FiredTimers, RoundEntriesOf(cost))))
            Propose(entry is ServiceCommand.Fire ? fire : PayloadOf(replica, entry), now);
    }

    /// <summary>Returns the size limit of a round. A round takes about one time slice to apply, so that the writes after it wait no longer than that.</summary>
    private int RoundEntriesOf(MachineCost? cost) =>
        cost is not { IsKnown: true } ? FirstRoundEntriesMax : (int)Math.Clamp(timer.Slice.Ticks / Math.Max(1, cost.Mean.Ticks), 1, RoundEntriesMax);

    private void Propose(ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        bool isProposed = raft.Propose(EntryKind.Command, payload, now, out _proposed);
        Invariant.Holds(isProposed, "a leader that accepts proposals accepts its own");
    }
}
