using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>A leader sends to one peer through a narrow window. Answers come in any order, and the peer starts again, recovers or is replaced.</summary>
internal sealed class PeerProgressTrial(Chooser draw, PeerProgress peer)
{
    private const int MessagesMax = 3;
    private const int BytesMax = 4;

    private readonly List<(long Last, long Bytes)> _unanswered = [];
    private PeerFacts _due;
    private long _last = 4;
    private long _probed;
    private TimeSpan _now;

    private bool IsProbing => _due.State == ReplicationState.Probe;

    public static void Run(DeterministicRandom random)
    {
        var options = new RaftOptions { InflightMessagesMax = MessagesMax, InflightBytesMax = BytesMax };
        new PeerProgressTrial(new Chooser(random), new PeerProgress(new NodeId(2), options)).Run();
    }

    public void Run()
    {
        Reset();
        for (int round = 1; round <= 80; round++)
        {
            _now += draw.Units(0, 1);
            int move = draw.Below(10);
            if (move < 4) Send();
            else if (move < 8) Answer();
            else Change(round);
            if (_due.State != ReplicationState.Replicate) _unanswered.Clear();
            long bytes = 0;
            foreach ((long _, long sent) in _unanswered) bytes += sent;
            peer.CheckInvariants(_last);
            Same(PeerFacts.Of(peer), _due, "ACC: a leader knows of a peer what it has sent and heard in the peer's present life");
            Same((peer.Inflight.Count, peer.Inflight.Bytes), (_unanswered.Count, bytes), "LIM: the window holds what is not answered");
            Same(peer.Inflight.IsFull, _unanswered.Count >= MessagesMax || bytes >= BytesMax, "LIM: the window is full at its limits");
            Same(peer.IsProbeRepeated, IsProbing && _probed == _due.Next, "COST: a probe is repeated if it asks what the last one has asked");
            Same(peer.Counts, _due is { Recovery: null, ReplacedInRound: null, AbandonedAt: null }, "CQ: only a sound peer counts");
        }
    }

    private void Reset()
    {
        peer.Reset(_last + 1, _now);
        _due = PeerFacts.Unknown(_last + 1, _now) with { ReplacedInRound = _due.ReplacedInRound };
    }

    private void Send()
    {
        _last += draw.Between(0, 2);
        (long last, long bytes) = (Math.Min(_last, _due.Next + draw.Between(-1, 1)), draw.Between(1, 3));
        if (_due.State == ReplicationState.Snapshot || peer.Inflight.IsFull || _due.ProbeSentAt is not null) return;
        peer.OnSent(last, bytes, _now);
        if (IsProbing)
        {
            (_due, _probed) = (_due with { ProbeSentAt = _now }, _due.Next);
        }
        else if (last >= _due.Next)
        {
            _unanswered.Add((last, bytes));
            _due = _due with { Next = last + 1 };
        }
    }

    private void Answer()
    {
        long index = Math.Clamp(_due.Next - draw.OneOf(0, 1, 1, 2, 3, 5), 0, _last);
        switch (draw.Below(6))
        {
            case < 3:
                long first = draw.Between(1, _last + 1);
                long match = Math.Max(_due.Match, index);
                peer.OnAccepted(index, first);
                _unanswered.RemoveAll(sent => sent.Last <= index);
                _due = _due with { Match = match, Next = Math.Max(_due.Next, match + 1) };
                bool goesOnAsItIs = _due.State == ReplicationState.Replicate || (!IsProbing && _due.Next < first);
                if (!goesOnAsItIs) _due = _due with { State = ReplicationState.Replicate, Next = match + 1, ProbeSentAt = null };
                break;
            case 3:
                peer.OnClaim(index);
                _unanswered.RemoveAll(sent => sent.Last <= index);
                if (IsProbing) _due = _due.Probing(Math.Clamp(index + 1, _due.Match + 1, _due.Next));
                break;
            case 4:
                long hint = Math.Max(0, index - draw.Between(0, 3));
                bool isNews = index > _due.Match && (IsProbing ? index + 1 == _due.Next : _due.State == ReplicationState.Replicate);
                Same(peer.OnRejected(index, hint), isNews, "COST: a late refusal is no news");
                if (isNews) _due = _due.Probing(Math.Clamp(hint + 1, _due.Match + 1, index));
                break;
            default:
                peer.RetryProbe(_now, Chooser.Unit);
                if (_now >= _due.ProbeSentAt + Chooser.Unit) _due = _due with { ProbeSentAt = null };
                break;
        }
    }

    private void Change(long round)
    {
        switch (draw.Below(10))
        {
            case 0:
                Reset();
                break;
            case 1:
                peer.BeginLife(_last + 1);
                _due = _due.InNewLife(_last + 1);
                break;
            case 2:
                peer.OnForked(_last + 1, round);
                _due = _due.Forked(_last + 1, round);
                break;
            case 3:
                peer.BecomeReplaced(_last + 1, round);
                _due = _due.Replaced(_last + 1, round);
                break;
            case 4:
                var recovery = new PeerRecovery((ulong)round, new LogPosition(1, _last), RecoveryReason.Damaged);
                peer.BeginRecovery(recovery, _last + 1, _now);
                _due = _due.InNewLife(_last + 1).Probing(_last + 1) with { Recovery = recovery, LastContact = _now };
                break;
            case 5:
                peer.Identify(new NodeIdentity(2));
                peer.EndRecovery();
                _due = _due with { ReplacedInRound = null, Recovery = null };
                break;
            case 6:
                peer.BeginTransfer(new SnapshotId(new LogPosition(1, _last), 1, 1));
                _due = _due with { State = ReplicationState.Snapshot, ProbeSentAt = null };
                break;
            default:
                (peer.CommitSent, peer.ConfirmedRound, peer.AbandonedAt) = (_last, round, draw.Chance(0.3) ? _now : null);
                _due = _due with { CommitSent = _last, ConfirmedRound = round, AbandonedAt = peer.AbandonedAt };
                break;
        }
    }
}
