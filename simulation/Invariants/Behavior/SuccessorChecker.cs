using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks the successor that a leader chooses by itself (E8). While a voter is responding, up to date and healthy, leadership does not go to one that has
/// reported a halt or a full disk, has long been silent, or has long been lagging. A target that an operator has named is exempt.
/// </summary>
/// <param name="node">The leader.</param>
/// <param name="options">Its timeouts.</param>
/// <param name="peers">What it has received from its followers.</param>
/// <param name="isConnected">Whether every connection to a peer is known to be up.</param>
internal sealed class SuccessorChecker(Node node, RaftOptions options, PeerViews peers, Func<NodeId, bool> isConnected)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly Dictionary<NodeId, TimeSpan> _namedAt = [];

    /// <summary>When the leader last had a reason to skip each peer: an operator is removing it, or a transfer to it was in progress.</summary>
    private readonly Dictionary<NodeId, TimeSpan> _excludedAt = [];

    /// <summary>A peer's last report of a full disk. The term is 0 if the leader had a reason to ignore the report.</summary>
    private readonly Dictionary<NodeId, (long Term, TimeSpan At)> _fullDisks = [];

    /// <summary>The leader's last index at a recent time, and at least two election timeouts before that.</summary>
    private (long Term, TimeSpan At, long Index, long OlderIndex) _logEnd;

    private TimeSpan LongTime => options.ElectionTimeoutMax * 2;

    public void OnFrame(in ReceivedFrame received, TimeSpan now)
    {
        if (received.Kind == MessageKind.OrderRequest) OnAdminRequest(received.As<OrderRequest>().Order, now);
        if (received.Kind == MessageKind.MemoryNotice && received.As<MemoryNotice>() is { ReportsFullDisk: true } notice)
            _fullDisks[received.From] = (received.IsValid && notice.Term == _raft.Term ? notice.Term : 0, now);
    }

    /// <summary>Called whenever the node may act on an admin request.</summary>
    public void OnAdminRequest(MemberOrder adminRequest, TimeSpan now)
    {
        if (adminRequest.Kind == OrderKind.Transfer) OnNamed(adminRequest.Node, now);
        foreach (NodeId removed in adminRequest.Removed) _excludedAt[removed] = now;
    }

    /// <summary>An operator or the leader preference has named the target of a transfer.</summary>
    public void OnNamed(NodeId target, TimeSpan now) => _namedAt[target] = now;

    /// <summary>Called after each input and each pass.</summary>
    public void OnStep(in RoleState before, TimeSpan now)
    {
        if (!_raft.IsLeader) return;
        if (_logEnd.Term != _raft.Term) _logEnd = (_raft.Term, now, 0, 0);
        if (now - _logEnd.At > LongTime) _logEnd = (_raft.Term, now, _raft.Log.LastIndex, _logEnd.Index);
        if (!before.TransferTarget.IsNone) _excludedAt[before.TransferTarget] = now;
        NodeId target = _raft.TransferTarget;
        if (!target.IsNone && target != before.TransferTarget && !IsRecent(_namedAt, target, now)) Check(target, now);
    }

    /// <summary>A leader whose removal is committed tells a successor to campaign, without a transfer.</summary>
    public void OnTimeoutNow(NodeId target, in RoleState before, TimeSpan now)
    {
        if (before is { Role: Role.Leader, TransferTarget.IsNone: true } && !_raft.Membership.IsVoter(node.Id) && !IsRecent(_namedAt, target, now))
            Check(target, now);
    }

    private void Check(NodeId target, TimeSpan now)
    {
        if (peers.Find(target) is not { } chosen || FindDefect(chosen, now) is not { } defect) return;
        if (peers.All.Find(peer => peer != chosen && IsFit(peer, now)) is { } fit)
            throw new ViolationException($"NEXT {node.Id} transfers leadership to {target}, which {defect}, although {fit.Progress.Id} is healthy (E8)");
    }

    private string? FindDefect(PeerView peer, TimeSpan now)
    {
        NodeId id = peer.Progress.Id;
        if (HasReportedHalt(id)) return "has reported a halt";
        if (_fullDisks.TryGetValue(id, out (long Term, TimeSpan At) full) && full.Term == _raft.Term && now - full.At < Bounds.MinWaitBeforeGivingUp(options))
            return "has reported a full disk";
        if (now - peer.LastContactAt > LongTime) return "has long been silent";
        return _logEnd.Term == _raft.Term && peer.Progress.Match < _logEnd.OlderIndex ? $"has long lacked entry {_logEnd.OlderIndex}" : null;
    }

    private bool IsFit(PeerView peer, TimeSpan now)
    {
        NodeId id = peer.Progress.Id;
        bool mayLead = _raft.Membership.Find(id) is { IsVoter: true, IsWitness: false } && !peer.IsDoubtful && !IsRecent(_excludedAt, id, now);
        bool isCurrent = peer.Acknowledged == _raft.Log.LastIndex && now - peer.RespondedAt < Bounds.MinWaitBeforeGivingUp(options) / 2 && isConnected(id);
        bool mayBeFull = _fullDisks.TryGetValue(id, out (long Term, TimeSpan At) full) && now - full.At < LongTime;

        // A follower that is sent a snapshot although its log is complete has a corrupted state.
        bool isIntact = peer.Progress.Delivery is null;
        return mayLead && isCurrent && isIntact && !mayBeFull && !HasReportedHalt(id) && HasEveryStateMachine(id);
    }

    private bool HasReportedHalt(NodeId member) =>
        node.Machines?.Set.Registry.Records.Values.Any(record => record.Halts.ContainsKey(member.Value)) == true;

    private bool HasEveryStateMachine(NodeId member) =>
        node.Machines?.Set.Registry is not { } registry || registry.Records.Keys.All(name => registry.CodeOf(member, name) is not null);

    private bool IsRecent(Dictionary<NodeId, TimeSpan> times, NodeId peer, TimeSpan now) =>
        times.TryGetValue(peer, out TimeSpan at) && now - at <= Bounds.ForTimeout(options);
}
