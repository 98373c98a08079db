using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// A leader among peers that answer, lag, fall silent, recover and lose their directories as drawn. Between those steps the judges ask it for changes, orders,
/// promotions and replacements. This class judges what the leader does about its members unasked.
/// </summary>
internal sealed class LeaderTrial(LoneRaft lone)
{
    private const int Steps = 80;

    private readonly RaftNode _raft = lone.Raft;
    private readonly Dice _dice = lone.Dice;

    /// <summary>These do not answer for now.</summary>
    private NodeId[] _silent = [];
    private Membership _members = lone.Raft.Membership;
    private long _membersIndex = lone.Raft.MembershipIndex;
    private long _changedInRound = -1;
    private string? _told;

    public static void Run(DeterministicRandom random)
    {
        var lone = new LoneRaft(new Dice(random.NextUInt64()), mayLead: true);
        var changes = new ChangeJudge(lone);
        Action[] judges =
            [changes.Step, new ServedOrderJudge(lone, changes).Step, new ReplacementStepJudge(lone, changes).Step, new PromotionJudge(lone, changes).Step];

        // One judge gets most turns, so that what takes many of them comes to its end.
        Action chosen = lone.Dice.Pick(judges[0], judges[1], judges[1], judges[1], judges[2], judges[2], judges[3]);
        new LeaderTrial(lone).Drive(() => (lone.Dice.OneIn(8) ? lone.Dice.Pick(judges) : chosen)());
    }

    public void Drive(Action judge)
    {
        for (int step = 0; step < Steps; step++)
        {
            if (!_raft.IsLeader && (step == 0 || _dice.OneIn(3))) Elect();
            else Stir();
            EndPass();
            judge();
            EndPass();
        }
    }

    private void Stir()
    {
        NodeId node = new((uint)_dice.Between(2, PlainMembers.NodesMax));
        DirectoryStamp stamp = lone.StampOf(node);
        switch (_dice.Next(32))
        {
            case 0:
                lone.Change(node, stamp with { Directory = new NodeIdentity(stamp.Directory.Value + 1) });
                break;
            case 1:
                lone.Change(node, stamp with { Address = lone.DrawAddress(node) });
                lone.Admits(node, MessageKind.JoinProbe);
                break;
            case 2 when _dice.OneIn(2):
                _raft.OnStaleTerm(node, new StaleTerm(_raft.Term + 1), lone.Now);
                break;
            case 3 when _dice.OneIn(2) && lone.Admits(node, MessageKind.RecoveryNotice):
                RecoveryReason reason = _dice.Pick(RecoveryReason.Damaged, RecoveryReason.Superseded);
                _raft.OnRecoveryNotice(node, new RecoveryNotice(_raft.Term, RecoveryStep.Request, 5, default, reason, true, true, stamp.Directory), lone.Now);
                break;
            case 4 or 5:
                _silent = _dice.Nodes(PlainMembers.NodesMax, _dice.Pick(2, 4, 50));
                break;
            case < 10:
                _raft.Propose(EntryKind.Noop, default, lone.Now, out _);
                break;
            case < 14:
                Answer(node, lags: true);
                break;
            case < 18:
                lone.Now += _dice.Between(1, 4) * LoneRaft.Beat;
                break;
            default:
                if (_raft.IsLeader) _raft.Tick(lone.Now += _dice.Between(1, 2) * LoneRaft.Beat);
                int lagsOneIn = _dice.Pick(1, 8, 8, 8, 8, 8);
                foreach (PeerProgress peer in _raft.Peers.ToArray()) Answer(peer.Id, lags: _dice.OneIn(lagsOneIn));
                break;
        }
    }

    private void Answer(NodeId node, bool lags)
    {
        EndPass();
        if (!_raft.IsLeader || _silent.Contains(node) || _raft.ProgressOf(node) is not { } peer || !lone.Admits(node, MessageKind.AppendAccepted)) return;
        NodeIdentity directory = lone.StampOf(node).Directory;
        long index = _raft.Log.LastIndex - (lags ? _dice.Pick(1, 1, 1, 2, 3) : 0);
        if (peer.Transfer is { } transfer && !_dice.OneIn(8))
            _raft.OnSnapshotProgress(node, new SnapshotProgress(_raft.Term, transfer.Snapshot, transfer.Next, directory), lone.Now);
        else if (peer is { Match: 0, IsWitness: false } && _raft.Log.Base.Index > 0 && _dice.OneIn(6))
            _raft.OnAppendRejected(node, new AppendRejected(_raft.Term, peer.Next - 1, default, _raft.Round, directory), lone.Now);
        else if (index < _raft.Log.FirstIndex || (lags && _dice.OneIn(4)))
            _raft.OnHeartbeatResponse(node, new HeartbeatResponse(_raft.Term, _raft.Round, directory), lone.Now);
        else
            _raft.OnAppendAccepted(node, new AppendAccepted(_raft.Term, _raft.Log[index].Position, _raft.Round, 0, directory), lone.Now);
    }

    private void Elect()
    {
        _raft.Tick(lone.Now += 2 * lone.Options.ElectionTimeoutMax);
        lone.Pump();
        foreach ((NodeId to, PreVoteRequest asked) in lone.Mail.Take<PreVoteRequest>())
            _raft.OnPreVoteResponse(to, new PreVoteResponse(asked.Term, true, asked.Candidate), lone.Now);
        lone.Pump();
        foreach ((NodeId to, VoteRequest asked) in lone.Mail.Take<VoteRequest>())
            _raft.OnVoteResponse(to, new VoteResponse(asked.Term, true, asked.Candidate, _raft.Membership.IdentityOf(to)), lone.Now);
    }

    private void EndPass()
    {
        JudgeMembers();
        bool led = _raft.IsLeader;
        lone.Mail.Clear();
        lone.Pump();
        JudgeMembers();
        bool hasHeir =
            _raft.Membership.Members.ToArray().Any(member => member is { IsVoter: true, IsWitness: false } && _raft.ProgressOf(member.Id) is { Counts: true });
        if (led && !_raft.IsLeader && hasHeir && lone.Mail.Take<TimeoutNow>().Count == 0) throw Wrong("has lost its vote, and leaves without inviting a voter");
        if (_raft.MayChangeMembership() == MembershipStatus.Proposed && _raft.Membership.Named(LoneRaft.Self).Incarnation != _raft.Incarnation)
            throw Wrong("does not enter its own life");
        foreach (MembershipEvent told in lone.Take<MembershipEvent>().Where(told => told.Stage == MembershipStage.InEffect))
        {
            if (told.Membership.ToString() == _told) throw Wrong("tells the same members twice");
            _told = told.Membership.ToString();
        }

        _raft.Effects.Events.Clear();
    }

    private void JudgeMembers()
    {
        if (_membersIndex != _raft.MembershipIndex)
        {
            if (_raft.CommitIndex < _membersIndex) throw Wrong($"goes on from {_members} before that is committed (Z1)");
            if (!_members.HasQuorumsOf(_raft.Membership)) _changedInRound = _raft.Round;
            (_members, _membersIndex) = (_raft.Membership, _raft.MembershipIndex);
        }

        if (_raft.LeaseUntil is not null && _raft.ConfirmedRound <= _changedInRound) throw Wrong("has a lease from a round that began under other voters (R3)");
    }

    private ViolationException Wrong(string what) => new($"MEM {_raft} with the members {_raft.Membership} {what}");
}
