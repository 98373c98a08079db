using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Trials.Members;

namespace DEngine.Simulation.Trials.StateMachines;

/// <summary>
/// A node leads and follows in turn, and its peers tell it right and wrong digests, early, late and out of order. It confirms, doubts, answers and stops as
/// <see cref="ComparisonModel"/> says.
/// </summary>
internal sealed class ComparisonTrial : IPersistence, ISnapshotPort, IReplySink, INodeObserver
{
    private const int Steps = 60;

    private readonly Dice _dice;
    private readonly int _voters;
    private readonly Mailbox _mail = new();
    private readonly FrameBuffer _frame = new();
    private readonly Node _node;
    private readonly RaftNode _raft;
    private readonly ComparisonModel _model;
    private readonly NodeOptions _options = new() { DigestSpacing = 256 };
    private readonly int _wrongOneIn;
    private DigestNotice? _waiting;
    private long _askedIndex = 1;
    private TimeSpan _now;

    /// <param name="dice">For all steps.</param>
    /// <param name="voters">Of the cluster, which has a learner too.</param>
    /// <param name="modelVoters">The same, but in tests.</param>
    public ComparisonTrial(Dice dice, int voters, int modelVoters)
    {
        (_dice, _voters, _wrongOneIn) = (dice, voters, dice.Pick(2, 3, 6));
        var members = new Membership(
            Enumerable.Range(1, voters + 1).Select(id => new Member(new NodeId((uint)id), id <= voters ? MembershipRole.Voter : MembershipRole.Learner)));
        var start = new NodeStart(new NodeId(1), members, _options, default, new RaftLog(capacity: 16), new KeyValueStore());
        _node = new Node(start, new NodePorts(_mail, this, this, this, this), new DeterministicRandom(1), _now);
        _raft = _node.Raft;
        _model = new ComparisonModel(modelVoters, Own);
    }

    public static void Run(DeterministicRandom random)
    {
        var dice = new Dice(random.NextUInt64());
        int voters = dice.Between(3, 5);
        new ComparisonTrial(dice, voters, voters).Drive();
    }

    public void Drive()
    {
        for (int step = 0; step < Steps; step++)
        {
            _mail.Clear();
            _model.Owed.Clear();
            bool hasStopped = DiceDraws.Thrown<StateDivergedException>(Stir) is not null;
            if (hasStopped != _model.MustStop) throw Wrong(hasStopped ? "stops, and no majority is against it" : "goes on against a majority");
            if (hasStopped) return;
            if ((_node.ConfirmedDigestIndex, _node.DoubtIndex) != (_model.Confirmed, _model.Doubted))
                throw Wrong($"has confirmed {_node.ConfirmedDigestIndex} and doubts {_node.DoubtIndex}, in place of {_model.Confirmed} and {_model.Doubted}");
            List<(NodeId To, object Message)> sent = [.. _mail.Take<object>().Where(frame => frame.Message is DigestNotice or DigestReport)];
            if (sent.Count != _model.Owed.Count || sent.Except(_model.Owed).Any())
                throw Wrong($"sends {string.Join(", ", sent)}, and owes {string.Join(", ", _model.Owed)}");
        }
    }

    public void Submit(PersistBatch batch)
    {
    }

    public void Submit(SnapshotRequest request)
    {
    }

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
    }

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
    }

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex)
    {
    }

    public void OnEvent(NodeEvent happened)
    {
    }

    private ulong? Own(long index) => _node.TryGetDigest(index, out ulong digest) ? digest : null;

    private void Stir()
    {
        var peer = new NodeId((uint)_dice.Between(2, _voters + 1));
        long term = Math.Max(1, _raft.Term - (_dice.OneIn(8) ? 1 : 0));
        long index = _dice.OneIn(2) ? _askedIndex : Math.Max(1, _node.AppliedIndex + _dice.Between(-3, 1));
        ulong digest = (Own(index) ?? 0) + (_dice.OneIn(_wrongOneIn) ? _dice.Pick(1ul, 1ul, 2ul) : 0);
        int kind = _dice.Next(24);
        if (kind == 0) Elect();
        else if (kind == 1 || _raft.Leader.IsNone) Deliver(new NodeId((uint)_dice.Between(2, _voters)), new Heartbeat(_raft.Term + 1, 0, 0));
        else if (kind < 7) Grow();
        else if (kind < (_raft.IsLeader ? 8 : 15))
            Notify(_raft.IsLeader || _dice.OneIn(6) ? peer : _raft.Leader, new DigestNotice(term, index, digest, _dice.OneIn(2)));
        else Report(peer, new DigestReport(term, index, digest));
    }

    private void Notify(NodeId from, DigestNotice notice)
    {
        _askedIndex = notice.Index;
        if (notice.Term == _raft.Term)
        {
            ulong? own = Own(notice.Index);
            if (from != _raft.Leader && own is not null) _model.Owed.Add((from, new DigestReport(notice.Term, notice.Index, own.Value)));
            if (from == _raft.Leader && own is not null) _model.OnLeadersNotice(from, notice, notice.Index <= _raft.AgreedIndex);
            if (from == _raft.Leader && own is null && _waiting?.Term != notice.Term) _waiting = notice;
        }

        Deliver(from, notice);
    }

    private void Report(NodeId from, DigestReport report)
    {
        if (_raft.IsLeader) _askedIndex = report.Index;
        if (report.Term == _raft.Term && _raft.IsLeader) _model.OnReportToLeader(from, report);
        if (report.Term == _raft.Term && !_raft.IsLeader) _model.OnReportToFollower(from, report);
        Deliver(from, report);
    }

    /// <summary>An entry is committed and applied. A follower may lose its leader in between.</summary>
    private void Grow()
    {
        if (_raft.IsLeader)
        {
            _raft.Propose(EntryKind.Noop, default, _now, out _);
            Pump();
            for (uint id = 2; id <= _voters; id++) _raft.OnAppendAccepted(new NodeId(id), new AppendAccepted(_raft.Term, _raft.Log.Last, _raft.Round), _now);
        }
        else
        {
            var entry = new Entry(new LogPosition(_raft.Term, _raft.Log.LastIndex + 1), EntryKind.Noop, default, new EntryStamp(_raft.ClusterTime, default));
            _raft.OnAppendRequest(_raft.Leader, new AppendRequest(_raft.Term, _raft.Log.Last, entry.Index, 0, 1), [entry], _now);
            if (_dice.OneIn(8)) _node.Tick(_now += _options.Raft.ElectionTimeoutMax);
        }

        Pump();
    }

    private void Elect()
    {
        if (_raft.IsLeader) return;
        _node.Tick(_now += _options.Raft.ElectionTimeoutMax);
        for (uint id = 2; id <= _voters; id++) _raft.OnPreVoteResponse(new NodeId(id), new PreVoteResponse(_raft.Term + 1, true), _now);
        Pump();
        for (uint id = 2; id <= _voters; id++) _raft.OnVoteResponse(new NodeId(id), new VoteResponse(_raft.Term, true), _now);
        Pump();
        _model.BeginTerm();
        if (_node.TryGetReportedDigest(new NodeId(2), out _, out _)) throw Wrong("has a report, and none has come in its term");

        // The comparison that a leader begins with is judged in the cluster.
        _mail.Clear();
    }

    private void Pump()
    {
        _node.Pump(_now);
        if (_raft.DurableTicket < _raft.LastTicket) _node.OnPersisted(_raft.LastTicket, _now);
        if (_waiting is not { } notice || notice.Index > _node.AppliedIndex) return;
        if (notice.Term == _raft.Term && !_raft.Leader.IsNone) _model.OnLeadersNotice(_raft.Leader, notice, isSameLog: true);
        _waiting = null;
    }

    private void Deliver<TMessage>(NodeId from, in TMessage message)
        where TMessage : struct, IPeerMessage<TMessage>
    {
        _frame.Reset();
        MessageEncoder.Write(_frame, message);
        _node.Deliver(from, default, _frame.WrittenSpan, _now);
    }

    private ViolationException Wrong(string what) => new($"DIG {_raft}, among {_voters} voters, {what}");
}
