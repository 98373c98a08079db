using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Stopping;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// A stop waits for its clients, then for its successor, then for its disk: for each until that is done or its limit is over, and no longer. A leader hands
/// over to the running voter that holds most.
/// </summary>
internal sealed class StopChecker(Node node, StopLimits limits, IStopView view)
{
    private readonly RaftNode _raft = node.Raft;
    private TimeSpan? _drainEnds;
    private TimeSpan? _handOverEnds;
    private TimeSpan? _diskEnds;
    private NodeId _successor;

    /// <summary>Has the stop take a step, and judges it.</summary>
    /// <returns>Whether the stop is over.</returns>
    public bool Judge(Func<TimeSpan, bool> step, TimeSpan now)
    {
        (bool isIdle, NodeId target) = (view.IsIdle, _raft.TransferTarget);
        bool isOver = step(now);
        if (_handOverEnds is null)
        {
            _drainEnds ??= now + limits.Drain;
            bool isDrained = isIdle || now >= _drainEnds;
            if (node.IsStopping != isDrained) throw Wrong(isDrained ? "still takes work" : "does not wait for what is under way");
            if (isDrained) JudgeHandOver(target, now);
        }

        if (now >= _handOverEnds || (!_successor.IsNone && (_raft is { IsLeader: false, Leader.IsNone: false } || !view.IsConnected(_successor))))
            _diskEnds ??= now + limits.Disk;
        bool isDue = now >= _diskEnds || (_diskEnds is not null && _raft.DurableTicket == _raft.LastTicket);
        return isOver == isDue ? isOver : throw Wrong(isOver ? "does not wait for its successor or its disk" : "waits for nothing");
    }

    private void JudgeHandOver(NodeId targetBefore, TimeSpan now)
    {
        _successor = _raft.TransferTarget == targetBefore ? NodeId.None : _raft.TransferTarget;
        _handOverEnds = _successor.IsNone ? now : now + limits.HandOver;
        if (!_raft.IsLeader || !targetBefore.IsNone) return;
        if (!_successor.IsNone && !view.IsConnected(_successor)) throw Wrong($"hands over to {_successor}, which is down");
        PeerProgress? chosen = _raft.ProgressOf(_successor);
        foreach (PeerProgress peer in _raft.Peers)
        {
            if (!peer.Counts || _raft.Membership.Find(peer.Id) is not { IsVoter: true, IsWitness: false } || !view.IsConnected(peer.Id)) continue;
            if (chosen is null || (peer.Match, peer.LastContact).CompareTo((chosen.Match, chosen.LastContact)) > 0)
                throw Wrong($"does not hand over to {peer.Id}, which holds most and was heard last");
        }
    }

    private ViolationException Wrong(string what) => new($"STOP {node.Id} {what}");
}
