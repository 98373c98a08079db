using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Maintains a <see cref="PeerView"/> for each peer of a leader, based on the incoming frames.</summary>
internal sealed class PeerViews(RaftNode raft)
{
    private readonly List<PeerView> _views = [];
    private object? _members;
    private long _term;

    public List<PeerView> All => _views;

    public PeerView? Find(NodeId peer)
    {
        foreach (PeerView view in _views)
        {
            if (view.Progress.Id == peer) return view;
        }

        return null;
    }

    /// <summary>Updates the list of views, because the node may have been elected or its peers may have changed.</summary>
    public void Refresh(TimeSpan now)
    {
        if (!raft.IsLeader || (_term == raft.Term && _members == (object)raft.Membership && _views.Count == raft.Peers.Length)) return;
        (_term, _members) = (raft.Term, raft.Membership);
        _views.RemoveAll(view => raft.ProgressOf(view.Progress.Id) != view.Progress);
        foreach (PeerProgress peer in raft.Peers)
        {
            if (Find(peer.Id) is null) _views.Add(new PeerView(peer, now));
        }
    }

    /// <summary>Records a frame that a leader has processed, and after which it is still the leader.</summary>
    public void OnFrame(in ReceivedFrame received, TimeSpan now)
    {
        if (Find(received.From) is not { } peer) return;
        peer.LastContactAt = now;
        bool isKnown = received.IsValid && raft.Membership.IdentityOf(received.From) == received.Sender.Directory;
        bool isSameIncarnation = peer.Incarnation.IsNone || peer.Incarnation == received.Sender.Incarnation;
        peer.IsDoubtful |= !isKnown || !isSameIncarnation || received.Kind == MessageKind.RecoveryNotice;
        if (received.IsValid) peer.Incarnation = received.Sender.Incarnation;
        if (!received.IsFollowerResponse || received.Term != raft.Term) return;
        if (received.Kind == MessageKind.AppendAccepted) OnAccepted(peer, received.As<AppendAccepted>());

        // A leader on a stale copy of its directory can receive responses for rounds that it has forgotten.
        long round = received.Round;
        peer.IsDoubtful |= round < 0 || round > raft.Round || !peer.Progress.Counts;
    }

    private void OnAccepted(PeerView peer, in AppendAccepted response)
    {
        peer.IsDoubtful |= response.Recovery != 0;
        if (raft.Log.Contains(response.Match)) peer.Acknowledged = Math.Max(peer.Acknowledged, response.Match.Index);
    }
}
