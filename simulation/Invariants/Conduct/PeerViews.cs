using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>Keeps a <see cref="PeerView"/> of each peer of a leader, from the frames that come.</summary>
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

    /// <summary>The node may have been elected, or have other peers.</summary>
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

    /// <summary>A leader has taken a frame in, and leads on.</summary>
    public void OnFrame(in Heard heard, TimeSpan now)
    {
        if (Find(heard.From) is not { } peer) return;
        peer.HeardAt = now;
        bool isKnown = heard.IsValid && raft.Membership.IdentityOf(heard.From) == heard.Sender.Directory;
        bool isSameLife = peer.Life.IsNone || peer.Life == heard.Sender.Incarnation;
        if (!isKnown || !isSameLife || heard.Kind == MessageKind.RecoveryNotice) Doubt(peer);

        // Its first frame may be of another life than its last one to this node in an earlier term.
        peer.MayRewind |= peer.Life.IsNone;
        if (heard.IsValid) peer.Life = heard.Sender.Incarnation;
        if (!heard.IsOfFollower || heard.Term != raft.Term) return;
        long round = heard.Kind switch
        {
            MessageKind.AppendAccepted => OnAccepted(peer, heard.As<AppendAccepted>()),
            MessageKind.AppendRejected => OnRejected(peer, heard.As<AppendRejected>()),
            MessageKind.HeartbeatResponse => heard.As<HeartbeatResponse>().Round,
            _ => OnProgress(peer, heard.As<SnapshotProgress>()),
        };

        // A leader on an older image of its directory is answered for rounds that it has forgotten.
        if (round < 0 || round > raft.Round || !peer.Progress.Counts) Doubt(peer);
        if (!isKnown || Math.Abs(round) > raft.Round || !peer.Progress.Counts) return;
        peer.AnsweredAt = now;
        if (!peer.IsDoubtful) peer.Confirmed = Math.Max(peer.Confirmed, round);
    }

    private static void Doubt(PeerView peer) => peer.IsDoubtful = peer.MayRewind = true;

    private long OnAccepted(PeerView peer, in AppendAccepted answer)
    {
        if (answer.Recovery != 0) Doubt(peer);
        if (raft.Log.Contains(answer.Match)) peer.Acknowledged = Math.Max(peer.Acknowledged, answer.Match.Index);
        peer.MayRewind |= peer.WasProbed;
        peer.MayChangeSnapshot = true;
        return answer.Round;
    }

    /// <summary>A refusal of what the peer has acknowledged is a late one.</summary>
    private static long OnRejected(PeerView peer, in AppendRejected answer)
    {
        peer.MayRewind |= peer.IsDoubtful || answer.PreviousIndex > peer.Acknowledged;
        return answer.Round;
    }

    private static long OnProgress(PeerView peer, in SnapshotProgress answer)
    {
        if (answer.Snapshot != peer.Snapshot) return 0;
        peer.SnapshotReported = answer.NextOffset;
        peer.SnapshotReports.Add(answer.NextOffset);
        return 0;
    }
}
