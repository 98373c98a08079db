using DEngine.Core.Elections;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Leadership transfer (thesis §3.10).</summary>
public sealed partial class RaftNode
{
    private readonly LeadershipTransfer _transfer = new();

    /// <summary>The node that leadership is being handed to; no proposals are taken meanwhile.</summary>
    public NodeId TransferTarget => _transfer.Target;

    /// <summary>
    /// Starts handing leadership over. The target is brought up to date first; after <see cref="RaftOptions.ElectionTimeoutMax"/> without success the
    /// leader goes on leading (BUGS T1).
    /// </summary>
    /// <param name="target">A voter other than this node; <see cref="NodeId.None"/> picks the one that is furthest along.</param>
    /// <param name="now">The instant of the request.</param>
    /// <returns>False when this node does not lead, a transfer is under way, or there is no such voter, or a change takes its vote.</returns>
    public bool TransferLeadership(NodeId target, TimeSpan now)
    {
        AdvanceTo(now);
        if (Role != Role.Leader || _transfer.IsUnderWay) return false;
        PeerProgress? peer = _progress.Find(target.IsNone ? FindSuccessor() : target);
        if (peer is null || !MayTakeOver(peer)) return false;
        _transfer.Begin(peer.Id, now + _options.ElectionTimeoutMax);
        SendTimeoutNowIfCaughtUp(peer);
        return true;
    }

    public void OnTimeoutNow(NodeId from, in TimeoutNow message, TimeSpan now)
    {
        AdvanceTo(now);
        if (RefusesLeader(from, message.Term) || message.Term != Term || Role == Role.Leader || !MayCampaign || !Counts || Membership.IsInitial) return;
        StartElection(leadershipTransfer: true);
    }

    /// <summary>A voter that keeps its vote in a change under way, because that change may end before the target has caught up.</summary>
    private bool MayTakeOver(PeerProgress peer) => peer.Counts && Membership.Find(peer.Id) is { IsVoter: true, IsWitness: false };

    /// <summary>The voter that may take over and is furthest along; none: there is none, or this node does not lead.</summary>
    /// <param name="isReachable">Which peers are considered; null: all.</param>
    internal NodeId FindSuccessor(Func<NodeId, bool>? isReachable = null)
    {
        if (Role != Role.Leader) return NodeId.None;
        PeerProgress? best = null;
        foreach (PeerProgress peer in Peers)
        {
            if (!MayTakeOver(peer) || isReachable?.Invoke(peer.Id) == false) continue;

            // Of two that hold the same, the one heard from last: the other may be dead.
            if (best is null || peer.Match > best.Match || (peer.Match == best.Match && peer.LastContact > best.LastContact)) best = peer;
        }

        return best?.Id ?? NodeId.None;
    }

    private void SendTimeoutNowIfCaughtUp(PeerProgress peer)
    {
        if (peer.Id != _transfer.Target || peer.CountedMatch != Log.LastIndex) return;
        _lease.Forfeit();
        Effects.Outbox.Send(peer.Id, new TimeoutNow(Term));
    }
}
