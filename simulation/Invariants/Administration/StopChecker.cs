using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Stopping;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks that a shutdown waits for the node's clients, its successor and its disk, unless their time limits have expired. A leader must hand over leadership
/// if a voter is running. The total duration of the shutdown is checked at its end.
/// </summary>
internal sealed class StopChecker(Node node, StopLimits limits, IStopView view)
{
    private readonly RaftNode _raft = node.Raft;
    private TimeSpan? _began;
    private TimeSpan? _drainedAt;
    private NodeId _successor;
    private bool _isHandedOver;

    /// <summary>Runs one step of the shutdown, and checks it.</summary>
    /// <returns>True if the shutdown is complete.</returns>
    public bool Check(Func<TimeSpan, bool> step, TimeSpan now)
    {
        _began ??= now;
        (bool isIdle, NodeId target) = (view.IsIdle, _raft.TransferTarget);
        bool isOver = step(now);
        if (_drainedAt is null && (node.IsStopping || isOver))
        {
            if (!isIdle && now - _began < limits.Drain) throw Violation("does not wait for work in progress");
            _drainedAt = now;
            if (_raft.IsLeader && target.IsNone) CheckHandOver();
        }

        _isHandedOver |= _drainedAt is not null && (_successor.IsNone || _raft is { IsLeader: false, Leader.IsNone: false } || !view.IsConnected(_successor));
        if (!isOver) return false;
        if (!_isHandedOver && now - _drainedAt < limits.HandOver) throw Violation("does not wait for its successor");
        if (_raft.DurableTicket != _raft.LastTicket && now - _drainedAt < limits.Disk) throw Violation("does not wait for its disk");
        return true;
    }

    private void CheckHandOver()
    {
        _successor = _raft.TransferTarget;
        if (!_successor.IsNone && !view.IsConnected(_successor)) throw Violation($"transfers leadership to {_successor}, which is down");
        if (!_successor.IsNone) return;
        foreach (NodeId voter in _raft.Membership.Voters)
        {
            if (_raft.ProgressOf(voter) is { Counts: true } && _raft.Membership.Find(voter) is { IsVoter: true, IsWitness: false } && view.IsConnected(voter))
                throw Violation($"does not transfer leadership, although {voter} is running");
        }
    }

    private ViolationException Violation(string what) => new($"STOP {node.Id} {what}");
}
