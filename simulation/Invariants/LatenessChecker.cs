using DEngine.Core.DiskSpace;
using DEngine.Core.Nodes;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants.Behavior;
using DEngine.Simulation.Machines.Services;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks that a healthy leader is not late, even while faults are still being injected. It must fire a timer (U10), time out an external call (U12) and expire
/// a lease (V3) within an election timeout of when that is due by its own clock. Other checkers verify that none of these happens early.
/// </summary>
/// <remarks>Only passes in which the leader has applied its whole log count, because an entry in flight may be the expected one.</remarks>
internal sealed class LatenessChecker(Node node, RaftOptions options)
{
    private readonly RaftNode _raft = node.Raft;

    /// <summary>The most overdue timer or call, and since when the leader has been free to act on it.</summary>
    private (object? Item, TimeSpan Since) _overdue;

    /// <summary>The lease that expires first, and when it was first seen. Its last renewal was no later than that.</summary>
    private (long Id, long DeadlineMs, TimeSpan Since)? _lease;

    /// <summary>The first idle pass in which that lease was overdue. Until then, the leader may have been unable to commit.</summary>
    private TimeSpan? _leaseOverdueSince;
    private (long Term, TimeSpan At) _lastPass;

    private bool IsIdle => node.AppliedIndex == _raft.Log.LastIndex;

    /// <param name="service">The service whose timers and calls are checked, or null if there is none or the simulator has put them on hold.</param>
    /// <param name="hasOutcome">Returns whether this process has received a response to a call, in which case it never times the call out.</param>
    /// <param name="now">The time of the pass.</param>
    public void OnPass(Replica? service, Func<CallId, bool> hasOutcome, TimeSpan now)
    {
        bool isServing = _raft is { IsLeader: true, TransferTarget.IsNone: true, IsAbandoned: false } && node is { IsStopping: false, DoubtIndex: 0 };
        bool wasPaused = now - _lastPass.At > options.ElectionTimeoutMax;
        if (!isServing || wasPaused || _lastPass.Term != _raft.Term) (_overdue, _lease) = (default, null);
        _lastPass = (_raft.Term, now);
        if (!isServing) return;
        if (IsIdle) CheckLeases(now);
        if (service is null || !MayAddEntries(service, now)) _overdue = default;
        else if (IsIdle) CheckService(service.Code!.Service!, hasOutcome, now);
    }

    private void CheckLeases(TimeSpan now)
    {
        if (node.Store?.Leases.Earliest is not { } lease)
        {
            _lease = null;
            return;
        }

        if (_lease is not var (id, deadlineMs, since) || (id, deadlineMs) != (lease.Id, lease.DeadlineMs))
            (_lease, _leaseOverdueSince) = ((lease.Id, lease.DeadlineMs, now), null);
        else if ((now - since).TotalMilliseconds > lease.TimeToLiveMs && now - (_leaseOverdueSince ??= now) > Bounds.ForMessage(options))
            throw new ViolationException($"LATE {node.Id} keeps lease {id} of {lease.TimeToLiveMs} ms for {(now - since).TotalMilliseconds:0} ms (V3)");
    }

    /// <summary>
    /// Returns true if nothing justifies delaying timers and timeouts. A leader may delay them while the service is halted, the disk or the heap is full,
    /// an event handler is far behind, or <c>handlers.hold</c> is in effect.
    /// </summary>
    private bool MayAddEntries(Replica service, TimeSpan now)
    {
        if (service is not { IsRunning: true, Code.Service.IsHeld: false } || _raft.Membership.Level < FeatureLevel.Fourth) return false;
        MachineGate gate = node.Machines!.GateOf(service);
        return node is { DiskPressure: DiskPressure.None, IsOutgrown: false, PendingWriteBytes: 0 }
            && gate.IsOpen(now) && !gate.Backpressure.HasLongQueue && !gate.Backpressure.HoldsTimers(now);
    }

    private void CheckService(ServiceCore service, Func<CallId, bool> hasOutcome, TimeSpan now)
    {
        ServiceTime time = node.ServiceTimeAt(now).Add(node.Machines!.Set.TimeAhead);
        var calls = new CallTimeChecker(service, _raft.TermStartIndex);
        object? item = service.Applied.Timers switch
        {
            { Delayed: [var first, ..] } when first.Due < time.Elapsed => first,
            { Dated: [var first, ..] } when first.Due.TotalMilliseconds < time.DateMs => first,
            _ => service.Applied.PendingCalls.All.FirstOrDefault(call => calls.LimitOf(call) < time.Elapsed && !hasOutcome(call.Id)),
        };
        if (!ReferenceEquals(item, _overdue.Item)) _overdue = (item, now);
        if (item is null || now - _overdue.Since <= Bounds.ForMessage(options)) return;
        string owed = item is PendingTimer timer ? $"fire the timer {timer.Key} (U10)" : $"give up the call {((PendingCall)item).Id.Key} (U12)";
        throw new ViolationException($"LATE {node.Id} is idle and healthy, but for {(now - _overdue.Since).TotalMilliseconds:0} ms has failed to {owed}");
    }
}
