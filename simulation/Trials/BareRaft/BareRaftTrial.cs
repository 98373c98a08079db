using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials.RaftParts;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>
/// One life of a <see cref="RaftNode"/> whose peers are drawn. Most inputs help it on in its role; the others come at any time, and each life has only some
/// kinds of them. Its clock is coarse, and often stops exactly at a deadline. <see cref="RaftRules"/> judge each input.
/// </summary>
internal sealed class BareRaftTrial
{
    private const int Lives = 6;
    private const int Steps = 120;
    private const int Disturbances = 18;

    private readonly Chooser _draw;
    private readonly RaftBench _bench;
    private readonly RaftNode _raft;
    private readonly PeerWords _words;
    private readonly FollowerRules _following;
    private readonly RaftRules[] _rules;
    private readonly Action<RaftBench>? _meddle;
    private RivalLeader? _rival;
    private long _lastLedTerm;
    private bool _isStalled;
    private NodeId _silent;

    /// <param name="draw">The source of choices.</param>
    /// <param name="meddle">For tests of the rules: acts on the node after each input, as a mistake in it would.</param>
    public BareRaftTrial(Chooser draw, Action<RaftBench>? meddle = null)
    {
        (_draw, _meddle) = (draw, meddle);
        _bench = new RaftBench(RaftStart.Draw(draw));
        (_raft, _lastLedTerm) = (_bench.Raft, _bench.Raft.Log.Last.Term);
        _words = new PeerWords(draw, _bench);
        _following = new FollowerRules(_bench);
        var standing = new StandingRules(_bench);
        var elections = new ElectionRules(_bench, standing);
        var admissions = new AdmissionRules(_bench, elections);
        _rules = [standing, elections, admissions, _following, new AnswerRules(_bench), new LeaderTimerRules(_bench), new LeaseRules(_bench)];
    }

    public static void Run(DeterministicRandom random)
    {
        for (int life = 0; life < Lives; life++) new BareRaftTrial(new Chooser(new DeterministicRandom(random.NextUInt64()))).Run();
    }

    public void Run()
    {
        double unrest = _draw.OneOf(0.1, 0.3, 0.6);
        double loyalty = _draw.OneOf(0, 0, 0.5, 0.9);
        int[] kinds = [.. Enumerable.Range(0, _draw.OneOf(2, 4, 8)).Select(_ => _draw.Below(Disturbances))];
        try
        {
            foreach (RaftRules rules in _rules) rules.Judge();
            for (int step = 0; step < Steps; step++)
            {
                if (_draw.Chance(unrest)) Disturb(_draw.OneOf<int>(kinds), _words.Peer());
                else if (_bench.PendingSince is not null && !_isStalled && !_bench.IsFull && _draw.Chance(0.5)) Give(RaftCall.Persist);
                else if (_raft.IsLeader) Lead();
                else if (_raft.Role != Role.Follower && _draw.Chance(0.8)) Hear(_words.Peer(), _words.Vote);
                else if (_draw.Chance(loyalty)) Follow();
                else TimeOut();
                if (_draw.Chance(0.6)) Wait();
            }
        }
        catch (ViolationException broken)
        {
            string input = $"{_bench.Input} from {_bench.From} at {_bench.Now}";
            throw new ViolationException($"{broken.Message}; a node alone got {input}, and is {_raft}, with the members {_raft.Membership}");
        }
    }

    private void Give(object input, NodeId from = default)
    {
        // Nothing comes of such a frame, not even that the node learns the time.
        if (input is Append { Forgery: ImpossibleWord.UnreadableMembers }) EndPass();
        _bench.Prepare(from, input);
        foreach (RaftRules rules in _rules) rules.Foresee();
        _bench.Deliver();
        _meddle?.Invoke(_bench);
        _bench.Collect();
        foreach (RaftRules rules in _rules) rules.Judge();
        if (!_raft.IsLeader) return;
        _lastLedTerm = _raft.Term;
        if (_rival?.Term == _raft.Term) _rival = null;
    }

    private void Hear(NodeId from, Func<NodeId, object> word) => Give(word(from), from);

    private void EndPass()
    {
        Give(new PassEnd(_draw.OneOf(0, 0, 1), _draw.Chance(0.05), _draw.Chance(0.05), _draw.Units(0, 3)));
        if (!_raft.Snapshot.IsNone) Give(RaftCall.Compact);
    }

    private void Wait()
    {
        EndPass();
        TimeSpan until = _raft.IsLeader && _draw.Chance(0.4) ? _raft.NextDeadline - new TimeSpan(_draw.Chance(0.1) ? 1 : 0) : _bench.Now + _draw.Units(0, 2);
        if (until > _bench.Now) _bench.Now = until;
    }

    /// <summary>An election timeout is drawn finely. The clock mostly goes on to the next whole unit, where other deadlines lie.</summary>
    private void TimeOut()
    {
        if (!_raft.Counts && _draw.Chance(0.05)) Give(RaftCall.AcceptLoss);
        EndPass();
        long unit = _draw.Chance(0.2) ? 1 : Chooser.Unit.Ticks;
        _bench.Now = new TimeSpan((Math.Max(_raft.NextDeadline.Ticks, _bench.Now.Ticks) + unit - 1) / unit * unit);
        Give(RaftCall.Tick);
    }

    private void Lead()
    {
        int move = _draw.Below(10);
        if (move < 3) Give(RaftCall.Tick);
        else if (move == 3) Give(RaftCall.Propose);
        else if (move == 4) Give(RaftCall.Read);
        if (move < 5) return;
        foreach (PeerProgress peer in _raft.Peers.ToArray())
        {
            if (peer.Id != _silent && _draw.Chance(0.7)) Give(_words.Answer(peer), peer.Id);
        }
    }

    private void Follow()
    {
        if (_rival is null || _draw.Chance(_rival.Term < _raft.Term ? 0.7 : 0.06))
        {
            _lastLedTerm = Math.Max(_lastLedTerm + 1, _raft.Term + _draw.Below(2));
            _rival = new RivalLeader(_draw, _raft, _words.Peer(), _lastLedTerm);
        }

        if (_following.RecoveryId != 0 && _raft.IsRecovering && _draw.Chance(0.3))
            Give(_rival.NameTarget(_following.RecoveryId), _rival.Id);
        else
            Give(_rival.Speak(), _rival.Id);
    }

    private void Disturb(int kind, NodeId from)
    {
        switch (kind)
        {
            case 0 or 1: Hear(from, _words.AskForVote); break;
            case 2 or 3 or 4: Hear(from, _words.AnswerOddly); break;
            case 5 or 6: Give(_words.Head(from), from); break;
            case 7: Give(_words.Accuse(), from); break;
            case 8: Give(_draw.OneOf(_words.Vote(from), new StaleTerm(_words.Term())), from); break;
            case 9: Give(new TimeoutNow(_words.Term()), _raft.IsLeader || _raft.Leader.IsNone || _draw.Chance(0.2) ? from : _raft.Leader); break;
            case 10: Lie(from); break;
            case 11: Give(new TransferOrder(_draw.OneOf(from, NodeId.None))); break;
            case 12: Give(new MembershipChange(_draw.Node(), _draw.OneOf(MembershipTarget.Learner, MembershipTarget.Voter, MembershipTarget.Removed))); break;
            case 13: Give(_draw.OneOf(RaftCall.Tick, RaftCall.Propose, RaftCall.Read, RaftCall.ReadByLease, RaftCall.AcceptLoss)); break;
            case 14: UseDisk(); break;
            case 15: _silent = _draw.OneOf(from, from, NodeId.None); break;
            default: UseSnapshots(from); break;
        }
    }

    private void Lie(NodeId from)
    {
        if (_rival?.Deny() is { } denial && _draw.Chance(0.7)) Give(denial, _rival.Id);
        else if (!_raft.Leader.IsNone && _raft.Leader != from) Give(new Heartbeat(_raft.Term, 0, 1), from);
        else Follow();
    }

    /// <summary>The node hears of its disk's room within a pass, whose instant it knows by then.</summary>
    private void UseDisk()
    {
        Give(RaftCall.Tick);
        if (_draw.Chance(0.3)) _isStalled = !_isStalled;
        else if (_draw.Chance(0.4)) Give(_draw.OneOf(RaftCall.FillDisk, RaftCall.FreeDisk));
    }

    private void UseSnapshots(NodeId from)
    {
        if (_bench.ReadingSince is not null && _draw.Chance(0.1)) Give(RaftCall.EndSnapshotRead);
        else if (_raft.CommitIndex > _raft.Snapshot.Last.Index && _raft.CommitIndex <= _raft.DurableIndex) Give(RaftCall.SaveSnapshot);
        else if (_raft.IsLeader) Hear(from, _words.AnswerOddly);
        else Follow();
    }
}
