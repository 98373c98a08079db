using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants.Exchanges;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// Sees everything that reaches one life of a node and everything that leaves it, and has each judged by the other: what costs a term, bytes or time, and what
/// is reported. The rules are local, so they hold under any fault and on any clock.
/// </summary>
internal sealed class ConductChecker
{
    private readonly List<PendingOrder> _orders = [];
    private readonly RaftNode _raft;
    private readonly PeerViews _peers;
    private readonly CampaignChecker _campaigns;
    private readonly VoteChecker _votes;
    private readonly ReignChecker _reign;
    private readonly TrafficChecker _traffic;
    private readonly ReplyChecker _replies;
    private readonly ReportChecker _reports;
    private readonly DiskWait _disk = new();
    private readonly IntakeChecker _intake;
    private readonly SavingChecker _saving;
    private readonly ExchangeChecker _exchanges;
    private Stance _stance;
    private SteppedDown? _steppedDown;
    private int _eventsBefore;
    private bool _isExpected;

    /// <summary>The instant of the input or the pass: the node reads its clock once, and a pass may stand still.</summary>
    private TimeSpan _now;

    public ConductChecker(Node node, NodeOptions options, INetwork network, Func<LogPosition, bool> maySnapshotBeWrong, TimeSpan now)
    {
        (_raft, _now, _stance) = (node.Raft, now, Stance.Of(node.Raft));
        _peers = new PeerViews(_raft);
        _campaigns = new CampaignChecker(_raft, options.Raft, _disk, now);
        _votes = new VoteChecker(_raft, _campaigns);
        _reign = new ReignChecker(_raft, options.Raft, _disk, _peers);
        _traffic = new TrafficChecker(_raft, options.Raft, _peers);
        _replies = new ReplyChecker(_raft, _disk);
        _reports = new ReportChecker(node, options.Raft);
        _intake = new IntakeChecker(node.Id, maySnapshotBeWrong);
        _saving = new SavingChecker(node, options.Snapshots);
        Requests = new RequestChecker(node, options, network, _peers);
        _exchanges = new ExchangeChecker(node, options, network, _campaigns, _disk);
        GateChecker.Judge(node, now);
    }

    public RequestChecker Requests { get; }

    public DeadlineChecker Deadlines => _exchanges.Deadlines;

    /// <summary>An input or a pass begins.</summary>
    public void Begin(TimeSpan now) => _now = now;

    public void BeforeFrame(NodeId from, in DirectoryStamp sender, ReadOnlySpan<byte> frame, TimeSpan now)
    {
        (_now, _eventsBefore) = (now, _raft.Effects.Events.Count);
        _replies.BeforeFrame();
        _exchanges.BeforeFrame(from);
        Member known = _raft.Membership.Named(from);
        _isExpected = _raft.History.IsRelatedTo(sender.History)
            && (known.Identity.IsNone || (known.Identity == sender.Directory && sender.Continues(known.Incarnation)));
        bool isRefusal = FrameFormat.KindOf(frame) switch
        {
            MessageKind.ReadIndexResponse => Heard.Read<ReadIndexResponse>(frame).Index < 0,
            MessageKind.ForwardedResult => Heard.Read<ForwardedResult>(frame).Status != CommandStatus.Applied,
            _ => false,
        };
        if (isRefusal) Requests.OnUpset();
    }

    public void AfterFrame(NodeId from, in DirectoryStamp sender, byte[] frame, bool isForged)
    {
        // When a node believes a new life of a peer is judged with the directories.
        var heard = new Heard(from, frame, sender, !isForged && _isExpected && _raft.SaidBy(from) == sender);
        Stance before = _stance;
        _campaigns.OnFrame(heard, before, _now);
        _reign.OnFrame(heard, before, _now);
        VoteAnswered? vote = Told<VoteAnswered>();
        if (heard.Kind is MessageKind.PreVoteRequest or MessageKind.VoteRequest) _votes.OnRequest(heard, before, vote, _now);
        if (before.LeadsOn(_raft))
        {
            bool mayRewind = _peers.Find(from)?.MayRewind ?? false;
            _peers.OnFrame(heard, _now);
            if (heard.Kind == MessageKind.AppendRejected) _traffic.OnRejected(heard, Told<AppendRetried>(), wasInStep: !mayRewind);
        }

        if (heard.Kind == MessageKind.RecoveryNotice) JudgeWitnessed(heard);
        if (heard.Kind == MessageKind.OrderRequest) _replies.OnOrder(heard, Told<OrderAnswered>());
        Advance();
        bool isRefused = Told<RefusedWord>() is not null || Told<WitnessEvent>() is { Stage: WitnessStage.NotAgreed };
        if (heard.IsValid && !isRefused) _replies.OnFrame(heard, before, vote);
        _exchanges.OnFrame(heard, before, _isExpected, isRefused, _now);
        for (int i = _eventsBefore; i < _raft.Effects.Events.Count; i++)
        {
            if (_raft.Effects.Events[i] is RecoveryEvent concluded) _exchanges.OnConcluded(concluded);
        }
    }

    /// <summary>An input is over.</summary>
    public void OnInput(TimeSpan now)
    {
        _now = now;
        if (_raft.Term != _stance.Term || (_stance.Role == Role.Leader && !_raft.IsLeader))
            throw new ViolationException($"TERM {_raft.Id} leaves term {_stance.Term}, or steps down, by neither a frame nor a timeout");
        if (_raft.TransferTarget != _stance.TransferTarget) _reign.OnTransferAsked(now);
        _exchanges.OnInput(now);
        Advance();
    }

    public void OnPass()
    {
        _peers.Refresh(_now);
        _campaigns.OnPass(_stance, _now);
        _reign.OnPass(_stance, _steppedDown, _now);
        if (_stance.LeadsOn(_raft) && _raft.NextDeadline is var deadline && deadline > _now) _reign.JudgeSleep(deadline - new TimeSpan(1));
        if (_reign.HasOrder) _orders.RemoveAll(order => order.Result is not null);
        _reign.HasOrder = _orders.Count > 0;
        if (_reign.HasOrder) Deadlines.OnOrderWaits(_now);
        if (_raft.IsLeader) _traffic.OnPass(_now);
        if (_raft.Term != _stance.Term) _replies.OnNewTerm();
        (_stance, _steppedDown) = (Stance.Of(_raft), null);
        _replies.OnPass();
        Requests.OnPass(_now);
        _saving.OnPass(_now);
        _reports.OnStep(_now);
        _reports.OnPass();
        _exchanges.OnPass(_now);
    }

    public void OnOrder(PendingOrder order)
    {
        _orders.Add(order);
        _reign.HasOrder = true;
    }

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame)
    {
        MessageKind kind = FrameFormat.KindOf(frame);
        _replies.OnSent(target, frame);
        _exchanges.OnSent(target, frame, _now);
        _peers.Refresh(_now);
        if (kind == MessageKind.AppendRequest) _traffic.OnAppend(target, Heard.Read<AppendRequest>(frame), _now);
        else if (kind == MessageKind.Heartbeat) _traffic.OnHeartbeat(target, Heard.Read<Heartbeat>(frame), _now);
    }

    public void OnEvent(NodeEvent happened)
    {
        _reports.OnEvent(happened, _now);
        _steppedDown = happened as SteppedDown ?? _steppedDown;
        if (happened is JoinFailed { Answer.IsFinal: false } && _campaigns.MustProtect(_stance, _now))
            throw new ViolationException($"TOLD {_raft.Id} tells {happened}, although it hears a leader and has not been refused");
        if (happened is RoleChange) Requests.OnUpset();
        if (happened is RoleChange { To: Role.PreCandidate }) _campaigns.OnCampaign(_now);
    }

    public void OnSubmitted(long ticket) => _disk.OnSubmitted(ticket, _now);

    public void OnStorageFull() => _disk.HasBeenFull = true;

    public void OnDurable(long ticket) => _disk.OnDurable(ticket);

    public void OnSubmitted(SnapshotRequest request, bool isInPass)
    {
        _saving.OnRequest(request, isOwn: isInPass, _now);
        if (request is not SnapshotRequest.Read read) return;
        _disk.OnReadAsked(_now);
        _peers.Refresh(_now);
        _traffic.OnSnapshotRead(read);
        _exchanges.OnSnapshotRead(read, _now);
    }

    public void OnResult(SnapshotResult result, TimeSpan now)
    {
        _now = now;
        _saving.OnResult(result, now);
        _intake.OnResult(result);
        if (result is SnapshotResult.BytesRead or SnapshotResult.Damaged) _disk.OnRead();
        if (result is SnapshotResult.ReadGoesOn) _disk.OnReadGoesOn(now);
        if (result is SnapshotResult.BytesRead read && read.Bytes.Length < read.Request.Length) _traffic.OnSnapshotGone(read.Request);
        if (result is SnapshotResult.Damaged damaged) _traffic.OnSnapshotGone(damaged.Request);
    }

    private void Advance()
    {
        Requests.LookAtLease(_now);
        if (_raft.Term != _stance.Term) _replies.OnNewTerm();
        if (_raft.TransferTarget != _stance.TransferTarget) _replies.OnTransfer();
        _stance = Stance.Of(_raft);
        _peers.Refresh(_now);
        _reports.OnStep(_now);
    }

    /// <summary>A node without a leader says when a witness has seen more than it holds, and only then.</summary>
    private void JudgeWitnessed(in Heard heard)
    {
        RecoveryNotice notice = heard.As<RecoveryNotice>();
        bool isAhead = notice.Step == RecoveryStep.Witnessed && _raft.Leader.IsNone && notice.Last > _raft.Log.Last;
        bool isTold = Told<WitnessEvent>() is { Stage: WitnessStage.Ahead };
        if (isTold != isAhead && (isTold || heard.IsValid))
            throw new ViolationException($"TOLD {_raft.Id} {(isTold ? "says" : "does not say")} that {heard.From} is ahead with {notice.Last}; it has {_raft.Log.Last}");
    }

    /// <summary>What the frame has given the node to tell.</summary>
    private TEvent? Told<TEvent>()
        where TEvent : NodeEvent
    {
        List<NodeEvent> events = _raft.Effects.Events;
        for (int i = _eventsBefore; i < events.Count; i++)
        {
            if (events[i] is TEvent told) return told;
        }

        return null;
    }
}
