using DEngine.Core.EventLoop;
using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Trials.Loops;

/// <content>Two peers that have whatever the node has. They grant what it asks for, or one of them leads; they forward commands, and answer its own.</content>
internal sealed partial class NodeLoopTrial : INodeNetwork
{
    private static readonly NodeId[] Peers = [new(2), new(3)];
    private static readonly CommandStatus[] Statuses = [.. Enum.GetValues<CommandStatus>(), CommandStatus.SessionExpired, CommandStatus.SessionExpired];

    private readonly FrameBuffer[] _answers = [new(), new()];
    private readonly FrameBuffer _frame = new();
    private readonly bool[] _isDown = new bool[2];
    private readonly List<Forward> _forwards = [];
    private readonly List<(NodeId Asked, ulong Id)> _questions = [];
    private readonly List<PeersCommand> _peersCommands = [];
    private readonly bool _hasPeers;
    private ForwardedResult? _lastResult;
    private bool _isLed;

    public bool IsConnected(NodeId peer) => !_isDown[peer.Value - 2];

    public Incarnation AnsweringAt(NodeId peer) => Incarnation.None;

    public void Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        _hasUnflushedFrames = true;
        FrameBuffer answers = _answers[target.Value - 2];
        switch (FrameFormat.KindOf(frame))
        {
            case MessageKind.PreVoteRequest when !_isLed:
                MessageEncoder.Write(answers, new PreVoteResponse(Heard.Read<PreVoteRequest>(frame).Term, Granted: true));
                break;
            case MessageKind.VoteRequest:
                MessageEncoder.Write(answers, new VoteResponse(Heard.Read<VoteRequest>(frame).Term, Granted: true));
                break;
            case MessageKind.AppendRequest when Heard.Read<AppendRequest>(frame) is var append:
                LogPosition match = append.EntryCount == 0 ? append.Previous : _raft.Log[append.Previous.Index + append.EntryCount].Position;
                MessageEncoder.Write(answers, new AppendAccepted(append.Term, match, append.Round));
                break;
            case MessageKind.Heartbeat when Heard.Read<Heartbeat>(frame) is { Round: > 0 } heartbeat:
                MessageEncoder.Write(answers, new HeartbeatResponse(heartbeat.Term, heartbeat.Round));
                break;
            case MessageKind.ForwardedCommand:
                _forwards.Add(new Forward(target, Heard.Read<ForwardedCommand>(frame).Id, _raft.CommitIndex, null));
                break;
            case MessageKind.ForwardedResult:
                _lastResult = Heard.Read<ForwardedResult>(frame);
                break;
            case MessageKind.ReadIndexRequest:
                _questions.Add((target, Heard.Read<ReadIndexRequest>(frame).Id));
                break;
            default:
                break;
        }
    }

    private void DrawPeers()
    {
        if (_random.Chance(0.03)) _isLed = !_isLed;
        for (int peer = 0; peer < Peers.Length; peer++)
        {
            if (_random.Chance(_isDown[peer] ? 0.2 : 0.04)) _isDown[peer] = !_isDown[peer];
            if (_answers[peer].Length > 0 && _random.Chance(0.6)) PostAnswers(Peers[peer], _answers[peer]);
        }

        if (_isLed && _random.Chance(0.6)) Act(Lead);
        if (_random.Chance(IsInDoubt ? 0.2 : 0.04)) Act(TellDigest);
        if (_random.Chance(0.3)) Act(ForwardCommand);
        if (_forwards.Count > 0 && _random.Chance(0.7)) Act(AnswerForward);
        if (_questions.Count > 0 && _random.Chance(0.6)) Act(AnswerQuestion);
        if (_random.Chance(0.02)) Arrive(null, () => _body.PostGreeting(Peers[0], default), null);
    }

    /// <summary>All that a peer has to say, in one array that is longer than that, and at its end frames of a term that no cluster reaches.</summary>
    private void PostAnswers(NodeId from, FrameBuffer answers)
    {
        long impossible = _random.Chance(0.2) ? _random.Between(1, 2) : 0;
        for (long i = 0; i < impossible; i++) MessageEncoder.Write(answers, new StaleTerm(1L << (int)_random.Between(33, 50)));
        byte[] frames = [.. answers.WrittenSpan, .. new byte[_random.Next(20)]];
        var item = InboxItem.PeerFrames(from, default, frames, answers.Length);
        answers.Reset();
        Arrive(_events.Clear, () => _inbox.TryPost(item), () =>
        {
            Require(_events.Count(told => told is UndecodableFrame frame && frame.From == from) == impossible, "does not tell of each unreadable frame");
            Require(_pool.Last == frames, "does not give an array back");
        });
    }

    private void Deliver<TMessage>(NodeId from, TMessage message, in Attachment attachment = default)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        _frame.Reset();
        MessageEncoder.Write(_frame, message, attachment);
        _node.Deliver(from, default, _frame.WrittenSpan, Now);
    }

    private void Lead()
    {
        bool goesOn = !_raft.IsLeader && !_raft.Leader.IsNone && _random.Chance(0.95);
        (NodeId leader, long term) = goesOn ? (_raft.Leader, _raft.Term) : (Peers[_random.Next(2)], _raft.Term + 1);
        LogPosition last = _raft.Log.Last;
        if (_random.Chance(0.3))
        {
            Deliver(leader, new Heartbeat(term, CommitIndex: 0, Round: 0));
            return;
        }

        Entry[] entries = [.. Enumerable.Range(1, (int)_random.Next(3)).Select(i => new Entry(new LogPosition(term, last.Index + i), EntryKind.Noop, default))];
        long committed = _random.Between(_raft.CommitIndex, last.Index + entries.Length);
        Deliver(leader, new AppendRequest(term, last, committed, Round: 0, entries.Length), new Attachment(entries));
    }

    /// <summary>One peer disagrees with the node's state; or the other agrees, which makes a majority.</summary>
    private void TellDigest()
    {
        bool agrees = IsInDoubt;
        ulong digest = agrees ? _node.Digest : ~_node.Digest;
        if (_node.AppliedIndex == 0 || _raft.Leader.IsNone) return;
        if (_raft.IsLeader) Deliver(Peers[agrees ? 1 : 0], new DigestReport(_raft.Term, _node.AppliedIndex, digest));
        else Deliver(_raft.Leader, new DigestNotice(_raft.Term, _node.AppliedIndex, digest, ByMajority: agrees));
    }

    /// <summary>A frame may come twice: a refusal is certain only if no copy is ever proposed (X4).</summary>
    private void ForwardCommand()
    {
        bool isNew = _peersCommands.Count == 0 || _random.Chance(0.6);
        if (isNew) _peersCommands.Add(new PeersCommand((ulong)_peersCommands.Count, Math.Max(0, _raft.Term - (_random.Next(8) / 7)), DrawCommand()));
        PeersCommand command = _peersCommands[^(isNew ? 1 : (int)_random.Between(1, Math.Min(3, _peersCommands.Count)))];
        List<CommandStatus> reasons = ReasonsAgainst(command.Command);
        bool isMeant = Leads(command.Term);
        long last = _raft.Log.LastIndex;
        _lastResult = null;
        Deliver(Peers[0], new ForwardedCommand(command.Id, EntryKind.Command, command.Term), new Attachment(Enveloped(command.Command)));
        if (_raft.Log.LastIndex > last)
        {
            Require(isMeant && reasons.Count == 0 && !command.IsRefused && _lastResult is null, "proposes a peer's command that it must not");
            command.IsProposed = true;
        }
        else if (_lastResult?.Status == CommandStatus.Unknown)
        {
            Require(!isNew || !isMeant, "leaves open what has become of a peer's new command");
        }
        else
        {
            Require(_lastResult is { } result && reasons.Contains(result.Status) && isMeant && !command.IsProposed, "refuses a peer's command wrongly");
            command.IsRefused = true;
        }
    }

    /// <summary>What a session says is of one copy of the frame, and certain only if it had ended before the command left (X4).</summary>
    private void AnswerForward()
    {
        if (_forwards.Count == 0) return;
        int at = (int)_random.Next(_forwards.Count);
        (NodeId asked, ulong id, long committed, LoopCaller? caller) = _forwards[at];
        if (caller is { Answer: null } && _random.Chance(0.1))
        {
            int told = _raft.Effects.Events.Count;
            Deliver(asked == Peers[0] ? Peers[1] : Peers[0], new ForwardedResult(id, CommandStatus.Applied));
            Require(caller.Answer is null && _raft.Effects.Events.Skip(told).Any(word => word is RefusedWord), "believes a peer that it has not asked");
            return;
        }

        _forwards.RemoveAt(at);
        if (caller is not { Answer: null })
        {
            // The node's own session takes the reply to its registration for its number.
            Deliver(asked, new ForwardedResult(id, CommandStatus.Applied), new Attachment(BitConverter.GetBytes(id | 1)));
            return;
        }

        CommandStatus status = Statuses[_random.Next(Statuses.Length)];
        long endedBefore = committed + _random.Next(3);
        byte[] reply = _random.Chance(0.9) ? BitConverter.GetBytes(endedBefore) : [];
        bool hadEnded = _raft.IsMember && reply.Length > 0 && endedBefore <= committed + 1;
        bool isOpen = status == CommandStatus.SessionWindowExceeded || (status == CommandStatus.SessionExpired && !hadEnded);
        Deliver(asked, new ForwardedResult(id, status), new Attachment(reply));
        Require(caller.Answer as CommandStatus? == (isOpen ? CommandStatus.Unknown : status), "does not pass on what its leader has answered");
        Require(caller.Reply.AsSpan().SequenceEqual(reply), "changes its leader's reply");
    }

    private void AnswerQuestion()
    {
        if (_questions.Count == 0) return;
        (NodeId asked, ulong id) = _questions[0];
        _questions.RemoveAt(0);
        long index = _random.Chance(0.1) ? -1 : _random.Between(_raft.CommitIndex, _raft.Log.LastIndex);
        int failed = _failedReads;
        Deliver(asked, new ReadIndexResponse(id, index));
        Require(index < 0 || _failedReads == failed, "fails a read that its leader has confirmed");
    }

    /// <summary>A command that the node has sent to its leader, and what was committed then. Without a caller it is of the node's own session.</summary>
    private readonly record struct Forward(NodeId Asked, ulong Id, long Committed, LoopCaller? Caller);

    private sealed record PeersCommand(ulong Id, long Term, byte[] Command)
    {
        public bool IsProposed { get; set; }

        public bool IsRefused { get; set; }
    }
}
