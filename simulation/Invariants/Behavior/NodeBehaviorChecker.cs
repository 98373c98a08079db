using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Observes everything that one incarnation of a node receives and sends, and forwards it to the checkers of node behavior. Their rules hold under any fault
/// and with any clock. They specify guarantees and <see cref="Bounds"/>, but never the pass in which a message is sent.
/// </summary>
internal sealed class NodeBehaviorChecker
{
    private readonly Node _node;
    private readonly RaftNode _raft;
    private readonly INetwork _network;
    private readonly DiskWait _disk = new();
    private readonly PeerViews _peers;
    private readonly CampaignChecker _campaigns;
    private readonly VoteChecker _votes;
    private readonly LeadershipChecker _leadership;
    private readonly FollowerChecker _follower;
    private readonly TrafficChecker _traffic;
    private readonly ReplyChecker _replies;
    private readonly ReportChecker _reports;
    private readonly SnapshotReceiveChecker _intake;
    private readonly SavingChecker _saving;
    private readonly RecoveryNoticeChecker _notices;
    private readonly StampChecker _stamps;
    private readonly ReadIndexChecker _reads;
    private RoleState _roleState;
    private long _lastIndex;
    private int _eventsBefore;
    private bool _isExpected;

    /// <summary>The time of the current input or pass. The node reads its clock only once, and a pass may be paused.</summary>
    private TimeSpan _now;

    public NodeBehaviorChecker(
        Node node, NodeOptions options, INetwork network, ReadIndexChecker reads, Func<LogPosition, bool> maySnapshotBeWrong, TimeSpan now)
    {
        (_node, _raft, _network, _reads, _now) = (node, node.Raft, network, reads, now);
        (_roleState, _lastIndex) = (RoleState.Of(_raft), _raft.Log.LastIndex);
        _peers = new PeerViews(_raft);
        _campaigns = new CampaignChecker(_raft, options.Raft, _disk, now);
        _votes = new VoteChecker(_raft, _campaigns);
        _leadership = new LeadershipChecker(_raft, options.Raft, _disk, _peers);
        _follower = new FollowerChecker(_raft, _campaigns);
        _traffic = new TrafficChecker(_raft, options.Raft, _peers);
        _replies = new ReplyChecker(_raft, options.Raft, _disk);
        _reports = new ReportChecker(node);
        _intake = new SnapshotReceiveChecker(node.Id, maySnapshotBeWrong);
        _saving = new SavingChecker(node.Id, options.Snapshots);
        _notices = new RecoveryNoticeChecker(_raft);
        _stamps = new StampChecker(_raft);
        Deadlines = new DeadlineChecker(node, options, reads);
        GateChecker.Check(node, now);
    }

    public DeadlineChecker Deadlines { get; }

    /// <summary>See <see cref="ReceivedFrame.IsValid"/>.</summary>
    public bool WasFrameValid { get; private set; }

    /// <summary>Called when an input or a pass begins.</summary>
    public void Begin(TimeSpan now) => _now = now;

    public void BeforeFrame(NodeId from, in DirectoryStamp sender, byte[] frame, TimeSpan now)
    {
        (_now, _eventsBefore) = (now, _raft.Effects.Events.Count);
        var received = new ReceivedFrame(from, frame, sender, IsValid: false);
        _replies.BeforeFrame();
        _follower.BeforeFrame();
        _reads.BeforeFrame(received);
        Member known = _raft.Membership.FindOrDefault(from);
        _isExpected = _raft.History.IsRelatedTo(sender.History)
            && (known.Identity.IsNone || (known.Identity == sender.Directory && sender.Continues(known.Incarnation)));
    }

    public void AfterFrame(NodeId from, in DirectoryStamp sender, byte[] frame, bool isForged)
    {
        // The directory checks verify when a node may accept a peer's new incarnation, so that is not checked here.
        var received = new ReceivedFrame(from, frame, sender, !isForged && _isExpected && _raft.StampOf(from) == sender);
        WasFrameValid = received.IsValid;
        RoleState before = _roleState;
        _campaigns.OnFrame(received, before, _now);
        VoteDecided? vote = FindEvent<VoteDecided>();
        if (received.Kind is MessageKind.PreVoteRequest or MessageKind.VoteRequest) _votes.OnRequest(received, before, vote, _now);
        if (before.IsStillLeader(_raft)) _peers.OnFrame(received, _now);
        if (received.Kind == MessageKind.RecoveryNotice) OnNotice(received);
        Advance();
        bool isRejected = FindEvent<RejectedMessage>() is not null || FindEvent<WitnessEvent>() is { Stage: WitnessStage.NotAgreed };
        bool isPutOff = received.Kind == MessageKind.AppendRequest && _node.PausesAppends;
        if (received.IsValid && !isRejected && !isPutOff) _replies.OnFrame(received, before, vote);
        _follower.OnFrame(received, before, isRejected, _now);
        for (int i = _eventsBefore; i < _raft.Effects.Events.Count; i++)
        {
            if (_raft.Effects.Events[i] is RecoveryEvent concluded) _notices.OnConcluded(concluded);
        }
    }

    /// <summary>Checks the node after it has processed an input.</summary>
    public void OnInput(TimeSpan now)
    {
        _now = now;
        if (_raft.Term != _roleState.Term || (_roleState.Role == Role.Leader && !_raft.IsLeader))
            throw new ViolationException($"TERM {_raft.Id} leaves term {_roleState.Term}, or steps down, without a frame or a timeout");
        Advance();
    }

    public void OnPass()
    {
        _peers.Refresh(_now);
        _campaigns.OnPass(_roleState, _now);
        _leadership.OnPass(_roleState, _now);
        if (_raft.IsLeader) _traffic.OnPass(_now);
        Advance();
        _replies.OnPass(_now);
        _reports.OnPass();
        Deadlines.OnPass(_now);
        GateChecker.Check(_node, _now);
    }

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame)
    {
        MessageKind kind = FrameFormat.KindOf(frame);
        _replies.OnSent(target, kind);
        _reads.OnSent(target, frame);
        _peers.Refresh(_now);
        _traffic.OnSent(target, frame, _now);
        if (kind == MessageKind.RecoveryNotice) _notices.OnSent(target, ReceivedFrame.Read<RecoveryNotice>(frame));
        if (kind == MessageKind.ForwardedCommand && !_network.IsConnected(target))
        {
            throw new ViolationException(
                $"ANS {_raft.Id} forwards a command to {target} without a connection, although it could have rejected the command with a definite outcome");
        }
    }

    public void OnEvent(NodeEvent happened)
    {
        _reports.OnEvent(happened);
        if (happened is JoinFailed { Answer.IsFinal: false } && _campaigns.MustProtectLeader(_roleState, _now))
            throw new ViolationException($"TOLD {_raft.Id} reports {happened}, although it hears from a leader and has not been rejected");
    }

    public void OnSubmitted(long ticket) => _disk.OnSubmitted(ticket, _now);

    public void OnStorageFull() => _disk.HasBeenFull = true;

    public void OnDurable(long ticket) => _disk.OnDurable(ticket, _now);

    public void OnSubmitted(SnapshotRequest request, bool isInPass)
    {
        if (request is SaveRequest) _saving.OnSave(isOwn: isInPass, _now);
        if (request is SnapshotRequest.ForStore { Job: ValueFetch or BacklogRead or StateOffer }) _disk.OnReadAsked(_now);
        if (request is not SnapshotRequest.Read read) return;
        _disk.OnReadAsked(_now);
        _peers.Refresh(_now);
        _traffic.OnSnapshotRead(read);
    }

    public void OnResult(SnapshotResult result, TimeSpan now)
    {
        _now = now;
        _saving.OnResult(result, now);
        _intake.OnResult(result);
        if (result is SnapshotResult.BytesRead or SnapshotResult.Damaged or SnapshotResult.ForStore { Job: ValueFetch or BacklogRead or StateOffer })
            _disk.OnRead();
        if (result is SnapshotResult.ReadGoesOn) _disk.OnReadProgress(now);
    }

    private void Advance()
    {
        if (_raft.Term != _roleState.Term) _replies.OnNewTerm();
        if (_raft.IsLeader && _raft.Log.LastIndex > _lastIndex) _stamps.OnAppended(_raft.Log[_raft.Log.LastIndex].Stamp.Time, _now);
        _peers.Refresh(_now);
        (_roleState, _lastIndex) = (RoleState.Of(_raft), _raft.Log.LastIndex);
        _reads.Observe();
    }

    private void OnNotice(in ReceivedFrame received)
    {
        RecoveryNotice notice = received.As<RecoveryNotice>();
        _notices.OnReceived(received.From, notice);

        // A node without a leader must report that a witness has seen more than it holds, if and only if that is true.
        bool isAhead = notice.Step == RecoveryStep.Witnessed && _raft.Leader.IsNone && notice.Last > _raft.Log.Last;
        bool isReported = FindEvent<WitnessEvent>() is { Stage: WitnessStage.Ahead };
        if (isReported != isAhead && (isReported || received.IsValid))
            throw new ViolationException(
                $"TOLD {_raft.Id} {(isReported ? "reports" : "does not report")} that {received.From} is ahead with {notice.Last}; it has {_raft.Log.Last}");
    }

    /// <summary>Returns the first event of type <c>TEvent</c> that the current frame caused, or null if there is none.</summary>
    private TEvent? FindEvent<TEvent>()
        where TEvent : NodeEvent
    {
        List<NodeEvent> events = _raft.Effects.Events;
        for (int i = _eventsBefore; i < events.Count; i++)
        {
            if (events[i] is TEvent reported) return reported;
        }

        return null;
    }
}
