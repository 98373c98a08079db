using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>A leader does at each of its deadlines what is due, does nothing before, and asks to be woken at the first of them.</summary>
internal sealed class LeaderTimerRules(RaftBench bench) : RaftRules(bench)
{
    private bool _led;
    private bool _stepsDown;
    private bool _agrees;
    private long _round;
    private TimeSpan _beatAt;
    private TimeSpan? _transferEndsAt;
    private TimeSpan _mayLeaveForRoomAt;
    private bool _hasNewReads;
    private long _roundOfLastPass;

    private TimeSpan Timeout => Options.ElectionTimeoutMax;

    /// <summary>When a quorum will have been silent for too long; null: the leader is one by itself.</summary>
    private TimeSpan? CutOffAt =>
        Raft.IsAlone ? null : Timeout + new TimeSpan(Members.ReachedByQuorum(this, static (rules, voter) => rules.HeardAt(voter).Ticks));

    /// <summary>Since when the disk has owed a write or a read; null: it does not, or no other node could lead.</summary>
    private TimeSpan? HangsSince => Raft.IsAlone ? null : Earlier(Bench.WritingSince, Bench.ReadingSince);

    private TimeSpan ReadRoundAt => Raft.ConfirmedRound < Raft.Round ? Bench.StartOf(Raft.Round)!.Value + (Options.HeartbeatInterval / 8) : TimeSpan.Zero;

    public override void Foresee()
    {
        (_led, _stepsDown, _round) = (Raft.IsLeader, false, Raft.Round);
        _agrees = Input switch
        {
            RaftCall.Propose => _led && _transferEndsAt is null,
            RaftCall.Read => _led,
            TransferOrder order => _led && TryTransfer(order.Target),
            _ => false,
        };
        if (!_led) return;
        _hasNewReads |= Input is RaftCall.Read;
        if (Input is RaftCall.Tick) ForeseeTick();
        if (Input is not PassEnd) return;
        bool isStarting = Raft.Round > _roundOfLastPass;
        if (!_hasNewReads || (!isStarting && Now < ReadRoundAt)) return;
        _hasNewReads = false;
        if (!isStarting && !Raft.IsAlone) _round++;
    }

    public override void Judge()
    {
        if (Input is PassEnd) _roundOfLastPass = Raft.Round;
        if (Input is RaftCall.Propose or RaftCall.Read or TransferOrder) Same(Bench.Result, _agrees, "WAIT: a leader takes a request just if it can");
        if (_led && Input is RaftCall.Tick) Same(!Raft.IsLeader, _stepsDown, "TERM: a leader steps down when a quorum is silent or its disk hangs");
        if (!Raft.IsLeader)
        {
            (_transferEndsAt, _hasNewReads) = (null, false);
            Holds(Raft.FindSuccessor().IsNone, "TERM: only a leader names a successor");
            return;
        }

        if (!_led) _beatAt = Now + Options.HeartbeatInterval;
        Same(Raft.Round, _round, "WAIT: a round starts for a heartbeat or for reads, when that is due");
        Same(!Raft.TransferTarget.IsNone, _transferEndsAt is not null, "TERM: a leader hands over if asked or for its disk, for one election timeout");
        if (Bench.Said<TimeoutNow>() is not null)
            Same(Raft.ProgressOf(Raft.TransferTarget)?.CountedMatch, Raft.Log.LastIndex, "TERM: a successor is told to campaign when it has the whole log");
        TimeSpan? hangs = HangsSince + Timeout;
        TimeSpan? next = Earlier(Earlier(_beatAt, CutOffAt), Earlier(_transferEndsAt, Now < hangs ? hangs : hangs + Timeout));
        Same(Raft.NextDeadline, Earlier(next, _hasNewReads ? ReadRoundAt : null), "WAIT: a leader asks to be woken at its first deadline");
    }

    private static TimeSpan? Earlier(TimeSpan? one, TimeSpan? other) => one is null || other < one ? other : one;

    private void ForeseeTick()
    {
        _stepsDown = Now >= CutOffAt || Now >= HangsSince + (Timeout * 2);
        if (_stepsDown) return;
        if (Now >= HangsSince + Timeout) TryTransfer(NodeId.None);
        if (Now >= _transferEndsAt) _transferEndsAt = null;
        if (Now < _beatAt) return;
        _round++;
        bool hasMissedOne = Now >= _beatAt + Options.HeartbeatInterval;
        _beatAt = (hasMissedOne ? Now : _beatAt) + Options.HeartbeatInterval;
        bool othersHaveRoom = Bench.IsFull && Raft.CommitIndex > Raft.DurableIndex && !(Now < Bench.PendingSince + Timeout);
        if (othersHaveRoom && Now >= _mayLeaveForRoomAt && TryTransfer(NodeId.None)) _mayLeaveForRoomAt = Now + (Timeout * 10);
    }

    private bool TryTransfer(NodeId target)
    {
        foreach (PeerProgress peer in Raft.Peers)
        {
            bool isFit = peer.Counts && Members.IsVoter(peer.Id) && !Members.IsWitness(peer.Id);
            if (!isFit || _transferEndsAt is not null || (!target.IsNone && peer.Id != target)) continue;
            _transferEndsAt = Now + Timeout;
            return true;
        }

        return false;
    }

    private TimeSpan HeardAt(NodeId voter) => voter == Raft.Id ? Now : Raft.ProgressOf(voter) is { Counts: true } peer ? peer.LastContact : TimeSpan.Zero;
}
