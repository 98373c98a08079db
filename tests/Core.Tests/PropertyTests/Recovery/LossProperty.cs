using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.LoneNode;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;
using MemberStatus = DEngine.Core.Tests.PropertyTests.Recovery.PollRecord.MemberStatus;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// A recovering node without a leader polls members that respond late, twice, inconsistently or never. Candidates ask for its vote, and an operator
/// requests accept-loss. The node must conclude, report and give up exactly what <see cref="PollRecord"/> predicts (Y3).
/// A "question" is one round of the poll, in which the node asks every member about its log.
/// </summary>
internal sealed class LossProperty
{
    private const long TermAtStart = 3;
    private static readonly NodeId Leader = new(2);

    private readonly TestDice _dice;
    private readonly LoneNode _node;
    private readonly PollRecord _poll;
    private readonly LogPosition _last;
    private readonly TimeSpan _protectsLeaderUntil;
    private readonly bool _mayCampaign;
    private readonly bool _isNewCluster;
    private readonly double _recoveringShare;

    /// <summary>The responses that nodes 2 and up would give, or null for a node that is down. The last node is not a member.</summary>
    private readonly RecoveryNotice?[] _peers;
    private readonly List<RecoveryEvent> _expectedEvents = [];
    private readonly HashSet<RecoveryStage> _reported = [];
    private NodeId[] _missingReported = [];
    private RecoveryReason _reason;
    private RecoveryStage? _acceptance;
    private bool _isAbandoned;
    private ulong _firstQuestion;
    private long _leaderTerm;
    private TimeSpan _leaderContactAt;

    private LossProperty(TestDice dice)
    {
        _dice = dice;
        _isNewCluster = dice.Chance(0.15);
        _recoveringShare = _isNewCluster ? 0.2 : dice.OneOf(0.2, 0.7, 1);
        _reason = dice.Chance(0.6) ? RecoveryReason.UnsyncedLost : (RecoveryReason)dice.OneOf(0, 2, 2, 2, 3, 3);
        bool isInitial = dice.Chance(_isNewCluster ? 0.3 : 0.05);
        Member[] members = [.. Enumerable.Range(1, dice.Between(2, 5)).Select(number => GenerateMember(new NodeId((uint)number), isInitial))];
        _peers = [.. members.Select(_ => GeneratePeer())];
        var atSnapshot = new Membership(members, isInitial);
        _mayCampaign = members[0] is { IsVoter: true, IsWitness: false };
        List<Entry> log = [.. Enumerable.Range(1, dice.Between(0, 3)).Select(index => new Entry(new LogPosition(2, index), EntryKind.Noop, default))];
        int committed = dice.Between(0, log.Count);
        if (!isInitial && dice.Chance(0.15))
        {
            // The node stops being a voter, and does not know that this change is committed.
            members = dice.Chance(0.5) ? members[1..] : [members[0] with { Role = MembershipRole.Learner }, .. members[1..]];
            _mayCampaign = atSnapshot.IsVoter(Self) && !members[0].IsWitness;
            log.Add(new Entry(new LogPosition(2, log.Count + 1), EntryKind.Membership, MembershipFormat.Write(new Membership(members))));
        }

        _last = LogTree.LastOf([.. log]);
        uint protectsMs = dice.OneOf(0u, 1000u, 3000u);
        var raft = new RaftNode(
            Self, atSnapshot, Options, new HardState(TermAtStart, NodeId.None), LogTree.LogOf([.. log], 0), dice.Fork(), TimeSpan.Zero, recovery: _reason,
            directory: StampOf(Self) with { ProtectsMs = protectsMs }, committed: committed);
        _protectsLeaderUntil = raft.IsAlone ? TimeSpan.Zero : TimeSpan.FromMilliseconds(protectsMs);
        _poll = new PollRecord(members, () => Own);
        _node = new LoneNode(raft);
        bool hasLostNothing = _reason == RecoveryReason.UnsyncedLost && isInitial && log.Count == 0;
        if (hasLostNothing) _reason = RecoveryReason.None;
        if (hasLostNothing) Report(RecoveryStage.Ended);
        else if (_reason is RecoveryReason.UnsyncedLost or RecoveryReason.Damaged) Report(RecoveryStage.Began);
        Compare();
    }

    private RaftNode Raft => _node.Raft;

    private bool Counts => !_isAbandoned && (_reason == RecoveryReason.None || _acceptance is not null);

    private bool KnowsLeader => _node.Now < _protectsLeaderUntil || _node.Now - _leaderContactAt < Options.ElectionTimeoutMin;

    private bool IsNeitherAbandonedNorStale => !_isAbandoned && _reason != RecoveryReason.Superseded;

    private RecoveryNotice Own =>
        new(Raft.Term, RecoveryStep.Answer, 0, _last, _reason, KnowsLeader, _mayCampaign && IsNeitherAbandonedNorStale, Raft.Identity);

    /// <summary>The position that a candidate's log must reach to get this node's vote.</summary>
    private LogPosition Required =>
        _acceptance is null ? default : PollRecord.Longest(_poll.Statuses().Where(status => status.MayLead || _acceptance == RecoveryStage.LossAccepted));

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int start = 0; start < 4; start++)
        {
            var test = new LossProperty(dice);
            for (int step = 0; step < 14; step++) test.Step();
        }
    }

    private Member GenerateMember(NodeId id, bool isInitial) => new(
        id, id == Leader || _dice.Chance(0.75) ? MembershipRole.Voter : MembershipRole.Learner, isInitial ? default : DirectoryOf(id),
        Attributes: id == Self && _dice.Chance(0.1) ? MemberAttributes.Witness : MemberAttributes.None);

    private LogPosition GenerateLast() => _isNewCluster && _dice.Chance(0.8) ? default : new LogPosition(_dice.OneOf(1, 2, 2, 2, 3), _dice.Between(1, 4));

    private RecoveryNotice? GeneratePeer()
    {
        if (_dice.Chance(0.2)) return null;
        var reason = (RecoveryReason)(_dice.Chance(_recoveringShare) ? _dice.OneOf(1, 1, 1, 1, 1, 2, 2, 3) : 0);
        return new RecoveryNotice(TermAtStart, RecoveryStep.Answer, 0, GenerateLast(), reason, KnowsLeader: _dice.Chance(0.1), MayLead: _dice.Chance(0.8));
    }

    private void Step()
    {
        _node.Now += TimeSpan.FromMilliseconds(_dice.OneOf(0, 1, 300, 1000));
        int peer = _dice.Between(0, _peers.Length - 1);
        switch (_dice.Between(0, 19))
        {
            case < 5: Poll(); break;
            case < 7: WaitLong(); break;
            case < 10: _peers[peer] = _dice.Chance(0.4) ? null : GeneratePeer(); break;
            case < 12: Respond(peer, _dice.Between(Math.Max(1, _poll.Asked - 3), _poll.Asked + 1)); break;
            case < 14: RequestAcceptLoss(); break;
            case < 16: AskForVote(); break;
            case 16: ReceiveFromLeader(); break;
            case 17: ReceiveFromWitness(); break;
            case 18: PollNodeFromPeer(); break;
            default: Contradict(); break;
        }
    }

    private void Poll()
    {
        TimeOut();
        for (int peer = 0; peer < _peers.Length; peer++)
        {
            if (_dice.Chance(0.9)) Respond(peer, _poll.Asked);
        }
    }

    /// <summary>Waits long enough, or almost long enough, for a member to count as silent.</summary>
    private void WaitLong()
    {
        for (int timeouts = _dice.OneOf(5, 9, 10); timeouts > 0; timeouts--) TimeOut();
        if (_dice.Chance(0.3)) RequestAcceptLoss();
        else Poll();
    }

    private void TimeOut()
    {
        _node.Wait();
        bool asks = _reason != RecoveryReason.None && _node.Now >= _protectsLeaderUntil && (_mayCampaign || IsNeitherAbandonedNorStale);
        ulong[] questions = [.. _node.Output.Sent<RecoveryNotice>().Where(sent => sent.Message.Step == RecoveryStep.Report).Select(sent => sent.Message.Id)];
        Same("the peers that are asked after an election timeout", asks ? Raft.Peers.Length : 0, questions.Length);
        if (asks)
        {
            if (_poll.Asked == 0) _firstQuestion = questions[0];
            Same("the number of a question", _firstQuestion + (ulong)_poll.Asked++, questions[0]);
            NodeId[] missing = Conclude();
            RecoveryEvent? reported = _node.Output.Events.OfType<RecoveryEvent>().FirstOrDefault(happened => happened.Stage == RecoveryStage.MembersMissing);
            Same("whether missing members are told", !missing.SequenceEqual(_missingReported), reported is not null);
            SameList("the members that are told as missing", _missingReported = missing, reported?.Missing ?? missing);
        }

        if (_node.Output.Sent<PreVoteRequest>().Any()) Holds(Counts && _last >= Required, "only the longest log that is left campaigns");
        Compare();
    }

    private void Respond(int peer, long question)
    {
        if (_poll.Asked == 0 || _peers[peer] is not { } reported) return;
        var from = new NodeId((uint)peer + 2);
        bool isWiped = _dice.Chance(0.05);
        reported = reported with { Id = _firstQuestion + (ulong)question - 1, Sender = DirectoryOf(isWiped ? new NodeId(99) : from) };
        _node.Pass(() => Raft.OnRecoveryNotice(from, reported, _node.Now));
        if (!isWiped || Raft.Membership.IsInitial) _poll.Add(from, question, reported);
        Conclude();
        Compare();
    }

    /// <summary>Models what the node should conclude on its own from the responses.</summary>
    /// <returns>The members that the node is then waiting for.</returns>
    private NodeId[] Conclude()
    {
        MemberStatus[] all = _poll.Statuses();
        bool waits = _reason != RecoveryReason.None && !KnowsLeader && !_isAbandoned;
        if (waits && _acceptance != RecoveryStage.LossOrdered) Decide(all);
        NodeId[] missing = !waits || !IsNeitherAbandonedNorStale || _reason == RecoveryReason.None ? []
            : _acceptance is null ? _poll.Missing(all)
            : [.. all.Where(status => !status.IsResponding && status.Held > _last).Select(status => status.Member.Id)];
        SameList("the missing members", missing, Raft.MissingMembers);
        return missing;
    }

    private void Decide(MemberStatus[] all)
    {
        if (_acceptance is null)
        {
            bool isEmpty = PollRecord.IsQuorum(all, status => status is { HasNoLeader: true, Notice: { Reason: RecoveryReason.None, Last.Index: 0 } });
            if (isEmpty && IsNeitherAbandonedNorStale && !Raft.Membership.IsInitial)
            {
                Report(RecoveryStage.Ended);
                _reason = RecoveryReason.None;
                return;
            }

            if (!PollRecord.IsMajorityLost(all)) return;
            if (_reported.Add(RecoveryStage.MajorityLost)) Report(RecoveryStage.MajorityLost);
            bool haveAllSpoken = all.All(status => status is { HasNoLeader: true, Notice.Reason: RecoveryReason.None or RecoveryReason.UnsyncedLost });
            if (!haveAllSpoken || !IsNeitherAbandonedNorStale || !(_mayCampaign || Raft.Membership.IsVoter(Self))) return;
        }

        LogPosition held = PollRecord.Longest(all);
        if (held > PollRecord.Longest(all.Where(status => status.MayLead)))
        {
            if (_reported.Add(RecoveryStage.HeldByLearner)) _expectedEvents.Add(new RecoveryEvent(RecoveryStage.HeldByLearner, _reason, _last, held));
        }
        else if (_acceptance is null)
        {
            Report((_acceptance = RecoveryStage.LossAccepted).Value);
            _reported.Clear();
        }
    }

    private void RequestAcceptLoss()
    {
        if (_isAbandoned) return;
        double share = _dice.OneOf(0, 0.5, 1);
        NodeId[] named = [.. Enumerable.Range(1, _peers.Length).Where(_ => _dice.Chance(share)).Select(number => new NodeId((uint)number))];
        MemberStatus[] all = _poll.Statuses();
        MemberStatus[] kept = [.. all.Where(status => status is { MayLead: true, IsResponding: true })];
        LogPosition longest = kept.Select(status => status.Notice.Last).DefaultIfEmpty().Max();
        MemberStatus[] atRisk = [.. all.Where(status => !named.Contains(status.Member.Id) && (status.Age is null || status.Notice.Last > longest))];
        bool isOpen = _reason != RecoveryReason.None && IsNeitherAbandonedNorStale;
        if (IsNeitherAbandonedNorStale && _dice.Chance(0.3))
            Same("whether an order would be followed", isOpen && atRisk.Length == 0, Raft.WouldAcceptLoss(named));
        LossDecision response = default;
        _node.Pass(() => response = Raft.AcceptLoss(_node.Now, named));
        LossOutcome due = !isOpen ? LossOutcome.NothingToAccept : atRisk.Length > 0 ? LossOutcome.WouldGiveUpMore : LossOutcome.Accepted;
        Same("the outcome of an order", due, response.Outcome);
        bool IsNamed(MemberStatus status) => status.Member.Id == response.Longest && status.Notice.Last == response.Last;
        if (response.Outcome == LossOutcome.WouldGiveUpMore)
        {
            Holds(atRisk.Any(IsNamed) && atRisk.All(status => status.Notice.Last <= response.Last), "a refusal names the longest log that would be given up");
        }
        else if (response.Outcome == LossOutcome.Accepted)
        {
            bool isOwn = longest == default || (_mayCampaign && _last >= longest);
            bool isRight = isOwn ? (response.Longest, response.Last) == (Self, _last) : kept.Any(IsNamed) && response.Last == longest;
            Holds(isRight, "the answer to an order names the log that is to lead");
            _poll.OnAdminRequest();
            Report((_acceptance = RecoveryStage.LossOrdered).Value);
        }

        Compare();
    }

    private void AskForVote()
    {
        LogPosition last = _dice.Chance(0.5) && Required != default ? Required : GenerateLast();
        var request = new VoteRequest(Raft.Term + 1, last, LeadershipTransfer: false, DirectoryOf(Leader), Raft.Identity);
        _node.Pass(() => Raft.OnVoteRequest(Leader, request, _node.Now));
        VoteResponse vote = _node.Output.Sent<VoteResponse>().FirstOrDefault().Message;
        Same("whether a vote is granted", Counts && !KnowsLeader && last >= _last && last >= Required, vote.Granted);
        long? givenUpTerm = _acceptance is null ? null : _acceptance == RecoveryStage.LossOrdered ? TermAtStart : 0;
        if (vote.Granted) Same("the term up to which a vote gives entries up", givenUpTerm, vote.GivenUpTerm);
        Compare();
    }

    private void ReceiveFromLeader()
    {
        var heartbeat = new Heartbeat(Raft.Term + _dice.Between(0, 1), CommitIndex: 0, Round: 0);
        _node.Pass(() => Raft.OnHeartbeat(Leader, heartbeat, _node.Now));
        if (_acceptance is null && _leaderTerm != heartbeat.Term) _poll.OnLeader();
        (_leaderTerm, _leaderContactAt) = (heartbeat.Term, _node.Now);
        Conclude();
        Compare();
    }

    private void ReceiveFromWitness()
    {
        var notice = new RecoveryNotice(Raft.Term, RecoveryStep.Witnessed, 0, GenerateLast(), RecoveryReason.None, KnowsLeader: false, MayLead: false);
        _node.Pass(() => Raft.OnRecoveryNotice(Leader, notice, _node.Now));
        WitnessEvent[] due = Raft.Leader.IsNone && notice.Last > _last ? [new WitnessEvent(WitnessStage.Ahead, Leader, notice.Last.Index)] : [];
        SameList("what is told of a witness", due, _node.Output.Events.OfType<WitnessEvent>());
    }

    private void PollNodeFromPeer()
    {
        var question = new RecoveryNotice(Raft.Term, RecoveryStep.Report, 0, default, RecoveryReason.Damaged, KnowsLeader: false, MayLead: true);
        _node.Pass(() => Raft.OnRecoveryNotice(Leader, question, _node.Now));
        SameList("what a node says of itself", [Own], _node.Output.Sent<RecoveryNotice>().Select(sent => sent.Message));
    }

    /// <summary>Simulates a new leader that has a different entry where the node has a committed one.</summary>
    private void Contradict()
    {
        if (Raft.CommitIndex == 0 || _isAbandoned || _dice.Chance(0.6)) return;
        var request = new AppendRequest(Raft.Term + 1, new LogPosition(3, Raft.CommitIndex), CommitIndex: 0, Round: 0, EntryCount: 0);
        _node.Pass(() => Raft.OnAppendRequest(Leader, request, [], _node.Now));
        (_isAbandoned, _leaderContactAt) = (true, _node.Now);
        _expectedEvents.Add(new RecoveryEvent(RecoveryStage.Abandoned, _reason, new LogPosition(2, Raft.CommitIndex), request.Previous));
        Compare();
    }

    private void Report(RecoveryStage stage) =>
        _expectedEvents.Add(new RecoveryEvent(stage, _reason, _last, _acceptance is not null && _last > Required ? _last : Required));

    private void Compare()
    {
        SameList("what is told", _expectedEvents,
            _node.Output.Events.OfType<RecoveryEvent>().Where(happened => happened.Stage != RecoveryStage.MembersMissing));
        _expectedEvents.Clear();
        Same("why the node recovers, and whether it counts", (_reason, Counts), (Raft.Recovery, Raft.Counts));
    }
}
