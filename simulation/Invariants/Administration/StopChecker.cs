using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Stopping;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// A stop waits for its clients, its successor and its disk, unless their limits are over. A leader hands over if a voter is running. How long the whole stop
/// takes is judged at its end.
/// </summary>
internal sealed class StopChecker(Node node, StopLimits limits, IStopView view)
{
    private readonly RaftNode _raft = node.Raft;
    private TimeSpan? _began;
    private TimeSpan? _drainedAt;
    private NodeId _successor;
    private bool _isHandedOver;

    /// <summary>Has the stop take a step, and judges it.</summary>
    /// <returns>Whether the stop is over.</returns>
    public bool Judge(Func<TimeSpan, bool> step, TimeSpan now)
    {
        _began ??= now;
        (bool isIdle, NodeId target) = (view.IsIdle, _raft.TransferTarget);
        bool isOver = step(now);
        if (_drainedAt is null && (node.IsStopping || isOver))
        {
            if (!isIdle && now - _began < limits.Drain) throw Wrong("does not wait for what is under way");
            _drainedAt = now;
            if (_raft.IsLeader && target.IsNone) JudgeHandOver();
        }

        _isHandedOver |= _drainedAt is not null && (_successor.IsNone || _raft is { IsLeader: false, Leader.IsNone: false } || !view.IsConnected(_successor));
        if (!isOver) return false;
        if (!_isHandedOver && now - _drainedAt < limits.HandOver) throw Wrong("does not wait for its successor");
        if (_raft.DurableTicket != _raft.LastTicket && now - _drainedAt < limits.Disk) throw Wrong("does not wait for its disk");
        return true;
    }

    private void JudgeHandOver()
    {
        _successor = _raft.TransferTarget;
        if (!_successor.IsNone && !view.IsConnected(_successor)) throw Wrong($"hands over to {_successor}, which is down");
        if (!_successor.IsNone) return;
        foreach (NodeId voter in _raft.Membership.Voters)
        {
            if (_raft.ProgressOf(voter) is { Counts: true } && _raft.Membership.Find(voter) is { IsVoter: true, IsWitness: false } && view.IsConnected(voter))
                throw Wrong($"does not hand over, although {voter} is running");
        }
    }

    private ViolationException Wrong(string what) => new($"STOP {node.Id} {what}");
}
