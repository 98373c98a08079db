using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Trials.RaftParts;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>Draws what peers say to a node. Terms, positions, rounds and directories are the node's own, or just beside them.</summary>
internal sealed class PeerWords(Chooser draw, RaftBench bench)
{
    private readonly RaftNode _raft = bench.Raft;

    public NodeId Peer()
    {
        NodeId node = draw.Node();
        return node == _raft.Id ? Peer() : node;
    }

    public long Term() => Math.Max(1, _raft.Term + draw.OneOf(-1, 0, 0, 0, 0, 0, 0, 1));

    public object AskForVote(NodeId from)
    {
        long term = Math.Max(1, _raft.Term + draw.OneOf(-1, 0, 0, 1, 1));
        NodeIdentity voter = _raft.Membership.IsInitial && draw.Chance(0.7) ? NodeIdentity.None : DirectoryOf(_raft.Id);
        return draw.Chance(0.6)
            ? new PreVoteRequest(term, Position(), DirectoryOf(from), voter)
            : new VoteRequest(term, Position(), draw.Chance(0.2), DirectoryOf(from), voter);
    }

    /// <summary>No peer grants a vote before the candidate's term is durable: it has not been asked until then.</summary>
    public object Vote(NodeId from)
    {
        bool isOdd = draw.Chance(0.2);
        NodeIdentity candidate = isOdd ? draw.OneOf(_raft.Identity, Chooser.OtherDirectoryOf(_raft.Id)) : _raft.Identity;
        bool grants = !isOdd || draw.Chance(0.7);
        if (draw.Chance(_raft.Role == Role.PreCandidate ? 0.9 : 0.1)) return new PreVoteResponse(isOdd ? Term() : _raft.Term + 1, grants, candidate);
        long? givenUp = draw.Chance(0.1) ? draw.Between(0, _raft.Term) : null;
        return new VoteResponse(isOdd ? Term() : _raft.Term, grants && bench.Durable == _raft.HardState, candidate, Usual(from), givenUp);
    }

    /// <summary>What a sound follower answers.</summary>
    public object Answer(PeerProgress peer)
    {
        NodeIdentity directory = _raft.Membership.IdentityOf(peer.Id) is { IsNone: false } named ? named : Usual(peer.Id);
        return draw.Chance(0.4)
            ? new HeartbeatResponse(_raft.Term, _raft.Round, directory)
            : new AppendAccepted(_raft.Term, _raft.Log.Last, _raft.Round, 0, directory);
    }

    public object AnswerOddly(NodeId from)
    {
        (long term, NodeIdentity directory) = (draw.Chance(0.9) ? _raft.Term : Term(), DirectoryOf(from));
        long round = Math.Max(0, _raft.Round + draw.OneOf(-9, -2, -1, 0, 0, 0, 0, 1)) * draw.OneOf(1, 1, 1, -1);
        LogPosition position = Position();
        switch (draw.Below(8))
        {
            case < 3:
                return new AppendAccepted(term, position, round, draw.OneOf(0u, 0u, 0u, 5u, 6u), directory);
            case < 5:
                LogPosition hint = At(draw.Between(0, Math.Min(position.Index, _raft.Log.LastIndex)));
                return new AppendRejected(term, position.Index + draw.Below(2), hint, round, directory);
            case < 7:
                return new HeartbeatResponse(term, round, directory);
            default:
                RecoveryStep step = draw.OneOf(RecoveryStep.Request, RecoveryStep.Request, RecoveryStep.Over, RecoveryStep.Abandoned);
                RecoveryReason reason = draw.OneOf(RecoveryReason.Damaged, RecoveryReason.Superseded);
                return new RecoveryNotice(term, step, draw.OneOf(5u, 6u), position, reason, true, true, directory);
        }
    }

    public IdentityNotice Accuse()
    {
        LogPosition at = Position();
        NodeIdentity known = draw.OneOf(Chooser.DirectoryOf(_raft.Id), NodeIdentity.None, Chooser.OtherDirectoryOf(_raft.Id));
        Incarnation life = draw.Chance(_raft.Recovery == RecoveryReason.Superseded ? 0.9 : 0.4) ? draw.AnyLife() : Incarnation.None;
        return new IdentityNotice(Term(), known, life, at.Index == 0 ? new LogPosition(1, 1) : at);
    }

    public FrameHead Head(NodeId from)
    {
        DirectoryStamp said = draw.StampOf(from, _raft.History);
        Incarnation answering = draw.Chance(0.7) ? Incarnation.None : draw.OneOf(said.Incarnation, Incarnation.NotAsked);
        MessageKind kind = draw.OneOf(MessageKind.AppendAccepted, MessageKind.Heartbeat, MessageKind.RecoveryNotice, MessageKind.IdentityNotice);
        return new FrameHead(said, answering, kind);
    }

    private NodeIdentity Usual(NodeId node) => _raft.Identity.IsNone ? NodeIdentity.None : Chooser.DirectoryOf(node);

    private NodeIdentity DirectoryOf(NodeId node) => draw.Chance(0.8) ? Usual(node) : draw.OneOf(NodeIdentity.None, Chooser.OtherDirectoryOf(node));

    /// <summary>Mostly an entry near the end of the node's log.</summary>
    private LogPosition Position()
    {
        LogPosition position = At(Math.Max(0, _raft.Log.LastIndex + draw.OneOf(-4, -2, -1, -1, 0, 0, 0, 1)));
        return position.Index > 0 && draw.Chance(0.15) ? position with { Term = Term() } : position;
    }

    private LogPosition At(long index) =>
        new(_raft.Log.TryTermAt(index, out long term) ? term : index < _raft.Log.Base.Index ? Math.Min(index, 1) : Math.Max(1, _raft.Term), index);
}
