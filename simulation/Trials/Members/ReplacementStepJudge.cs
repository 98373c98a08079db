using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// Asks the leader of a <see cref="LeaderTrial"/> to replace any node. A refusal is true, and without one the step that is due is taken (Z10).
/// </summary>
internal sealed class ReplacementStepJudge(LoneRaft lone, ChangeJudge rules)
{
    private readonly RaftNode _raft = lone.Raft;
    private Replacement? _replacement;
    private NodeId _node;
    private bool _wasMember, _isReachable, _staysLearner, _hasChanged;
    private long? _round;

    /// <summary>The member that the first change was about.</summary>
    private Member? _old;

    public void Step()
    {
        if (_replacement is null || lone.Dice.OneIn(30)) Begin();
        PlainMembers members = PlainMembers.Of(_raft.Membership);
        if (_raft.IsLeader) _round ??= _raft.Round;
        List<ReplacementReason> refusals = [.. Refusals()];
        ReplacementStep due = refusals.Count > 0 ? new(ReplacementStage.Refused, refusals[0]) : Foresee(ref members);
        ReplacementStep step = _replacement!.Advance(_raft, lone.Now);
        if (step.Stage == ReplacementStage.Refused && refusals.Contains(step.Reason)) due = step;
        if (step != due) throw new ViolationException($"RPL the replacement of {_node} in {members} comes to {step}, and should to {due}");
        rules.Expect(members, "RPL");
        _hasChanged |= step.Change is not null;
        if (_replacement.HasBegun != _hasChanged) throw new ViolationException($"RPL the replacement of {_node} is wrong about having changed the members");
        if (step.Stage != ReplacementStage.Waits) _replacement = null;
    }

    private void Begin()
    {
        _node = lone.Dice.Node(PlainMembers.NodesMax);
        (Member? member, Member? listed) = (_raft.Membership.Find(_node), _raft.Listed.Find(_node));
        bool isListedAsLearner = listed is { Role: MembershipRole.Learner } && !listed.Value.IsPromotable;
        _staysLearner = member?.IsVoter != true && (member?.Attributes == MemberAttributes.ReadOnly || isListedAsLearner);
        _isReachable = (member ?? listed) is not null || _raft.SaidBy(_node).Address is not null;
        (_replacement, _wasMember, _hasChanged, _round, _old) = (Replacement.Of(_node, _raft), member is not null, false, null, null);
    }

    private IEnumerable<ReplacementReason> Refusals()
    {
        if (!_raft.IsLeader) yield return ReplacementReason.NotLeader;
        if (_node == LoneRaft.Self) yield return ReplacementReason.IsLeader;
        if (_raft.Membership.IsMember(_node))
        {
            if (_raft.ProgressOf(_node) is { IsReplaced: false, Recovery.Reason: RecoveryReason.Superseded }) yield return ReplacementReason.WrongDirectory;
            yield break;
        }

        if (!_isReachable) yield return ReplacementReason.Unknown;
        if (_wasMember) yield break;
        if (_raft.Membership.WasRemoved(_node)) yield return ReplacementReason.WasRemoved;

        // Behind a snapshot only the number of voters tells that one is missing.
        int voters = _raft.Membership.Voters.Length;
        bool mayBeMissing = _raft.Log.Base.Index > 0 && !(voters >= 3 && int.IsOddInteger(voters));
        if (!_staysLearner && !mayBeMissing && !Past().Any(members => !members.IsInitial && members.IsMember(_node)))
            yield return ReplacementReason.NeverMember;
    }

    private ReplacementStep Foresee(ref PlainMembers members)
    {
        if (rules.IsChanging) return Waits(ReplacementReason.NotCommitted);
        if (_raft.Membership.Find(_node) is not { } member) return Make(MembershipTarget.Learner, ref members);
        PeerProgress peer = _raft.ProgressOf(_node)!;
        if (peer.IsReplaced) return Make(MembershipTarget.Removed, ref members);
        if (peer.ConfirmedRound <= _round) return Waits(ReplacementReason.NotHeard);
        if (member.IsVoter && !_hasChanged
            && Past().All(past => past.Find(_node) is { IsVoter: true } was && (was.Identity.IsNone || was.Identity == member.Identity)))
            return new(ReplacementStage.Refused, ReplacementReason.NotReplaced);
        if (peer.CountedMatch < _raft.MembershipIndex) return Waits(ReplacementReason.NotCaughtUp);
        return member.IsVoter || _staysLearner ? new(ReplacementStage.Done) : Make(MembershipTarget.Voter, ref members);
    }

    /// <summary>The node comes back as what it was, at the address that it names.</summary>
    private ReplacementStep Make(MembershipTarget target, ref PlainMembers members)
    {
        _old ??= _raft.Membership.Find(_node);
        Member pattern = _old ?? _raft.Listed.Named(_node) with { Attributes = _raft.Listed.IsWitness(_node) ? MemberAttributes.Witness : default };
        string? address = target == MembershipTarget.Learner ? _raft.SaidBy(_node).Address ?? pattern.Address : null;
        return rules.Foresee([new MembershipChange(_node, target, address, pattern.Attributes)], out members) switch
        {
            MembershipStatus.Proposed => Waits(ReplacementReason.NotCommitted) with { Change = target },
            MembershipStatus.NotCaughtUp => Waits(ReplacementReason.NotCaughtUp),
            MembershipStatus.Busy or MembershipStatus.NotReady => Waits(ReplacementReason.IsBusy),
            _ => new(target == MembershipTarget.Removed ? ReplacementStage.Refused : ReplacementStage.Waits, ReplacementReason.WouldStop),
        };
    }

    private IEnumerable<Membership> Past()
    {
        yield return lone.First;
        for (long index = _raft.Log.FirstIndex; index <= _raft.Log.LastIndex; index++)
        {
            if (_raft.Log[index].Kind == EntryKind.Membership) yield return _raft.MembershipAt(index);
        }
    }

    private static ReplacementStep Waits(ReplacementReason reason) => new(ReplacementStage.Waits, reason);
}
