using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.LoneNode;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// Runs a leader whose peers recover repeatedly, are abandoned, or are witnesses. It must count exactly the peers that may count toward a quorum
/// (Y1, Y6), record the loss its voters accepted (Y7), and rely on a witness only while the servers lag by a heartbeat (W2).
/// </summary>
internal sealed class CountingProperty
{
    private const long Term = LogTree.Terms + 1;
    private static readonly HistoryId History = new(0, 1, 1);

    private readonly TestDice _dice;
    private readonly LoneNode _node;
    private readonly Peer[] _peers;
    private readonly long _firstIndex;
    private long _committed;
    private long _heldAtLastBeat;
    private bool _reliesOnWitness;

    private CountingProperty(TestDice dice)
    {
        _dice = dice;
        _peers = [.. Enumerable.Range(2, dice.Between(2, 4)).Select(number => new Peer(new Member(
            new NodeId((uint)number), number > 3 && dice.Chance(0.5) ? MembershipRole.Learner : MembershipRole.Voter,
            Attributes: number == 3 && dice.Chance(0.7) ? MemberAttributes.Witness : default)))];
        var members = new Membership([Three.Members[0], .. _peers.Select(peer => peer.Member)], history: History);
        RaftLog log = LogTree.LogOf(new LogTree(dice).GeneratePath(), 0);
        _heldAtLastBeat = _firstIndex = log.LastIndex + 1;
        _node = new LoneNode(new RaftNode(Self, members, Options, new HardState(Term - 1, NodeId.None), log, dice.Fork(), TimeSpan.Zero));
    }

    private RaftNode Raft => _node.Raft;

    private long HeldByServer =>
        _peers.Where(peer => peer.Member is { IsVoter: true, IsWitness: false }).Select(peer => peer.Counted).Append(Raft.DurableIndex).Max();

    public static void Run(DeterministicRandom random)
    {
        var test = new CountingProperty(new TestDice(random));
        test.Elect();
        for (int step = 0; step < 30 && test.Raft.IsLeader; step++) test.Step();
    }

    private void Elect()
    {
        LogPosition kept = Raft.Log.Last;
        long? givenUp = _dice.Chance(0.5) ? null : _dice.Between(0, Term);
        _node.Wait();
        foreach (Peer peer in _peers) _node.Pass(() => Raft.OnPreVoteResponse(peer.Member.Id, new PreVoteResponse(Term, Granted: true), _node.Now));
        _node.Persist();
        var vote = new VoteResponse(Term, Granted: true, GivenUpTerm: givenUp);
        foreach (Peer peer in _peers) _node.Pass(() => Raft.OnVoteResponse(peer.Member.Id, vote, _node.Now));
        Holds(Raft.IsLeader, "a node with all votes leads");
        Same("whether a new branch begins", givenUp is not null, Raft.Membership.History != History);

        // Nothing of the leader's own term can have been lost.
        AcceptedLoss[] losses = givenUp > 0 ? [new AcceptedLoss(givenUp == Term ? Term - 1 : givenUp.Value, kept)] : [];
        SameList("the accepted losses", losses, Raft.Membership.Losses.All.ToArray());
    }

    private void Step()
    {
        Peer peer = _dice.OneOf<Peer>(_peers);
        (RecoveryStep, ulong, LogPosition)[] expected = [];
        switch (_dice.Between(0, 29))
        {
            case < 5: _node.Pass(() => Raft.Propose(EntryKind.Noop, default, _node.Now, out _)); break;
            case < 8: _node.Persist(); break;
            case < 14: RunHeartbeat(); break;
            case < 16: expected = [Recover(peer)]; break;
            case < 19: EndRecovery(peer); break;
            case 19 when _dice.Chance(0.5): Abandon(peer); break;
            case 20 when _dice.Chance(0.5): expected = [ClaimOtherEntry(peer)]; break;
            default: Acknowledge(peer); break;
        }

        if (!Raft.IsLeader) return;
        SameList("a leader's notices", expected, _node.Output.Sent<RecoveryNotice>().Select(sent => (sent.Message.Step, sent.Message.Id, sent.Message.Last)));
        if (HeldByQuorum(withWitnesses: true) is var held && held >= _firstIndex) _committed = Math.Max(_committed, held);
        Same("a leader's commit index", _committed, Raft.CommitIndex);
        Same("whether a leader relies on a witness", _reliesOnWitness, Raft.ReliesOnWitness);
        SameList("which peers count", _peers.Select(other => other.Counts), Raft.Peers.ToArray().Select(progress => progress.Counts));
        foreach ((NodeId to, AppendRequest append, _) in _node.Output.Sent<AppendRequest>())
        {
            if (append.EntryCount == 0 || !Raft.Membership.IsWitness(to)) continue;
            long limit = Math.Max(_committed, _reliesOnWitness ? HeldByServer : 0);
            Holds(append.Previous.Index + append.EntryCount <= limit, "a witness is not sent too much (W2)");
        }
    }

    private long HeldByQuorum(bool withWitnesses)
    {
        long[] held =
        [
            .. _peers.Where(peer => peer.Member.IsVoter).Select(peer => withWitnesses || !peer.Member.IsWitness ? peer.Counted : 0).Append(Raft.DurableIndex),
        ];
        return held.Where(index => held.Count(other => other >= index) * 2 > held.Length).Max();
    }

    private void RunHeartbeat()
    {
        _node.Wait();
        if (!_node.Output.Sent<Heartbeat>().Any(sent => sent.Message.Round > 0)) return;
        _reliesOnWitness = _peers.Any(peer => peer.Member.IsWitness) && HeldByQuorum(withWitnesses: false) < _heldAtLastBeat;
        _heldAtLastBeat = HeldByServer;
    }

    private void Acknowledge(Peer peer)
    {
        long index = _dice.Chance(0.6) ? Raft.Log.LastIndex : _dice.Between(1, Raft.Log.LastIndex);
        _node.Pass(() => Raft.OnAppendAccepted(peer.Member.Id, new AppendAccepted(Term, Raft.Log[index].Position, Round: 0, peer.Recovery), _node.Now));
        peer.Match = Math.Max(peer.Match, index);
    }

    private (RecoveryStep, ulong, LogPosition) Recover(Peer peer)
    {
        ulong id = (ulong)_dice.Between(1, 2);
        Notify(peer, RecoveryStep.Request, id);
        if (id != peer.Recovery) (peer.Recovery, peer.Target, peer.Match, peer.IsAbandoned) = (id, Raft.Log.Last, 0, false);
        return (RecoveryStep.Target, id, peer.Target);
    }

    private void EndRecovery(Peer peer)
    {
        ulong id = (ulong)_dice.Between(1, 2);
        Notify(peer, RecoveryStep.Over, id);
        if (id == peer.Recovery) peer.Recovery = 0;
    }

    private void Abandon(Peer peer)
    {
        Notify(peer, RecoveryStep.Abandoned, id: 0);
        peer.IsAbandoned = true;
    }

    private (RecoveryStep, ulong, LogPosition) ClaimOtherEntry(Peer peer)
    {
        long index = _dice.Between(1, Raft.Log.LastIndex + 2);
        LogPosition own = Raft.Log[Math.Min(index, Raft.Log.LastIndex)].Position;
        _node.Pass(() => Raft.OnAppendAccepted(peer.Member.Id, new AppendAccepted(Term, new LogPosition(own.Term == 1 ? 2 : 1, index), Round: 0), _node.Now));
        peer.IsAbandoned = true;
        return (RecoveryStep.Contradiction, 0, own);
    }

    private void Notify(Peer peer, RecoveryStep step, ulong id)
    {
        var notice = new RecoveryNotice(Term, step, id, default, RecoveryReason.Damaged, KnowsLeader: true, MayLead: true);
        _node.Pass(() => Raft.OnRecoveryNotice(peer.Member.Id, notice, _node.Now));
    }

    private sealed class Peer(Member member)
    {
        public Member Member { get; } = member;

        public long Match { get; set; }

        /// <summary>The id of the peer's current recovery, or 0 if it is not recovering.</summary>
        public ulong Recovery { get; set; }

        public LogPosition Target { get; set; }

        public bool IsAbandoned { get; set; }

        public bool Counts => Recovery == 0 && !IsAbandoned;

        public long Counted => Counts ? Match : 0;
    }
}
