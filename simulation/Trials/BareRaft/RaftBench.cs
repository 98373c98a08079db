using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>Clock, disk and network of one <see cref="RaftNode"/>. It gives the node one input at a time, and keeps what comes of it.</summary>
internal sealed class RaftBench : INetwork
{
    private readonly Queue<(long Ticket, HardState HardState, TimeSpan At)> _writes = new();
    private readonly Queue<SnapshotRequest.Read> _reads = new();
    private readonly List<TimeSpan> _roundStarts = [];
    private readonly MessageDecoder _decoder = new();
    private readonly MessageSender _sender;
    private TimeSpan _roomSince;
    private TimeSpan _readAt;

    public RaftBench(RaftStart start)
    {
        (Start, Raft, Now, Durable) = (start, start.Raft, start.At, start.Raft.HardState);
        _sender = new MessageSender(Raft, this);
    }

    public RaftStart Start { get; }

    public RaftNode Raft { get; }

    public TimeSpan Now { get; set; }

    public NodeId From { get; private set; }

    public object Input { get; private set; } = RaftCall.Start;

    /// <summary>What the node has returned for the input, if it returns a yes or no.</summary>
    public bool Result { get; private set; }

    /// <summary>The input is an append or a heartbeat of the one leader of a term that is not over.</summary>
    public bool IsOfLeader { get; private set; }

    public List<(NodeId To, object Message)> Sent { get; } = [];

    public HardState Durable { get; private set; }

    public bool IsFull { get; private set; }

    /// <summary>When the oldest write was submitted that is not done.</summary>
    public TimeSpan? PendingSince => _writes.Count > 0 ? _writes.Peek().At : null;

    /// <summary>Since when the disk could have done that write.</summary>
    public TimeSpan? WritingSince => IsFull ? null : PendingSince < _roomSince ? _roomSince : PendingSince;

    public TimeSpan? ReadingSince => _reads.Count > 0 ? _readAt : null;

    /// <summary>When a round has started; null: there was none, or it is too long ago to be remembered.</summary>
    public TimeSpan? StartOf(long round) =>
        round > Math.Max(0, _roundStarts.Count - Start.Options.RoundsRemembered) ? _roundStarts[(int)round - 1] : null;

    /// <summary>The first message of a kind that the input has caused.</summary>
    public T? Said<T>()
        where T : struct
    {
        foreach ((NodeId _, object sent) in Sent)
        {
            if (sent is T message) return message;
        }

        return null;
    }

    public bool HasSaid(RecoveryStep step) =>
        Said<RecoveryNotice>() is not null && Sent.Exists(sent => sent.Message is RecoveryNotice notice && notice.Step == step);

    /// <summary>The first event of a kind that the input has caused.</summary>
    public T? Told<T>()
        where T : NodeEvent => (T?)Raft.Effects.Events.Find(told => told is T);

    public bool HasTold(MembershipStage stage)
    {
        foreach (NodeEvent told in Raft.Effects.Events)
        {
            if (told is MembershipEvent members && members.Stage == stage) return true;
        }

        return false;
    }

    public bool IsSecondLeader(long term) => term == Raft.Term && !Raft.Leader.IsNone && Raft.Leader != From;

    public void Prepare(NodeId from, object input)
    {
        (From, Input, Result) = (from, input, false);
        long term = input switch
        {
            Append { Forgery: not ImpossibleWord.UnreadableMembers } append => append.Request.Term,
            Heartbeat heartbeat => heartbeat.Term,
            _ => -1,
        };
        IsOfLeader = term >= Raft.Term && !IsSecondLeader(term);
        Sent.Clear();
        Raft.Effects.Events.Clear();
    }

    public void Deliver()
    {
        switch (Input)
        {
            case RaftCall call: Call(call); break;
            case PassEnd: EndPass(); break;
            case Append m: Raft.OnAppendRequest(From, m.Request, m.Entries, Now); break;
            case AppendAccepted m: Raft.OnAppendAccepted(From, m, Now); break;
            case AppendRejected m: Raft.OnAppendRejected(From, m, Now); break;
            case Heartbeat m: Raft.OnHeartbeat(From, m, Now); break;
            case HeartbeatResponse m: Raft.OnHeartbeatResponse(From, m, Now); break;
            case PreVoteRequest m: Raft.OnPreVoteRequest(From, m, Now); break;
            case PreVoteResponse m: Raft.OnPreVoteResponse(From, m, Now); break;
            case VoteRequest m: Raft.OnVoteRequest(From, m, Now); break;
            case VoteResponse m: Raft.OnVoteResponse(From, m, Now); break;
            case TimeoutNow m: Raft.OnTimeoutNow(From, m, Now); break;
            case StaleTerm m: Raft.OnStaleTerm(From, m, Now); break;
            case RecoveryNotice m: Raft.OnRecoveryNotice(From, m, Now); break;
            case IdentityNotice m: Raft.OnIdentityNotice(From, m, Now); break;
            case FrameHead m: Result = Raft.Admits(From, m.Said, m.Answering, m.Kind, Now); break;
            case TransferOrder m: Result = Raft.TransferLeadership(m.Target, Now); break;
            case MembershipChange m: Raft.ChangeMembership([m], Now); break;
            default: throw new InvalidOperationException($"unknown input {Input}");
        }
    }

    /// <summary>Takes what the input has caused. Promises are not held back: what the rules judge is that they are made.</summary>
    public void Collect()
    {
        Effects effects = Raft.Effects;
        _sender.Send(effects.Outbox);
        _sender.Send(effects.AfterPersist);
        effects.Outbox.Clear();
        effects.AfterPersist.Clear();
        foreach (SnapshotRequest request in effects.Snapshots)
        {
            if (_reads.Count == 0) _readAt = Now;
            _reads.Enqueue((SnapshotRequest.Read)request);
        }

        effects.Snapshots.Clear();
        while (_roundStarts.Count < Raft.Round) _roundStarts.Add(Now);
        long behind = (Now - Start.At - Raft.ClusterTime).Ticks;
        Holds(behind is >= 0 and < TimeSpan.TicksPerMillisecond, "ACC: the cluster's time goes on by the instant of each input");
    }

    void INetwork.Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        var receiver = new Receiver(Sent, target);
        Same(_decoder.DecodePeerMessage(frame, ref receiver), default, "WIRE: what a node sends can be read");
    }

    private void Call(RaftCall call)
    {
        switch (call)
        {
            case RaftCall.Tick: Raft.Tick(Now); break;
            case RaftCall.Propose: Result = Raft.Propose(EntryKind.Noop, default, Now, out _); break;
            case RaftCall.Read: Result = Raft.RequestRead(default, Now, Now); break;
            case RaftCall.ReadByLease: Result = Raft.TryLeaseRead(Now, out _); break;
            case RaftCall.AcceptLoss: Raft.AcceptLoss(Now); break;
            case RaftCall.Compact: Raft.Compact(Raft.CommitIndex); break;
            case RaftCall.Persist:
                (long ticket, Durable, _) = _writes.Dequeue();
                Raft.OnPersisted(ticket, Now);
                break;
            case RaftCall.SaveSnapshot:
                Raft.OnSnapshotSaved(new SnapshotId(Raft.Log[Raft.CommitIndex].Position, 100, 1), Now);
                break;
            case RaftCall.EndSnapshotRead:
                _readAt = Now;
                Raft.MaySendSnapshot(_reads.Dequeue(), 0, Now);
                break;
            case RaftCall.FillDisk or RaftCall.FreeDisk:
                if (IsFull) _roomSince = Now;
                Raft.IsStorageFull = IsFull = call == RaftCall.FillDisk;
                break;
            default: throw new InvalidOperationException($"unknown input {call}");
        }
    }

    private void EndPass()
    {
        Raft.FinishPass(Now);
        if (Raft.Effects.Persist.IsEmpty) return;
        Raft.SealPersist();
        Same(Raft.Effects.Persist.Committed, Raft.CommitIndex, "COPY: a write tells the log what is committed");
        _writes.Enqueue((Raft.Effects.Persist.Ticket, Raft.HardState, Now));
        Raft.Effects.Persist.Reset();
    }

    private readonly struct Receiver(List<(NodeId To, object Message)> sent, NodeId to) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> => sent.Add((to, message));
    }
}
