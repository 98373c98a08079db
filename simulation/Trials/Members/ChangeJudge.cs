using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Members;

/// <summary>The rules for a change of the members (Z1, Z3, W3), for all judges of a <see cref="LeaderTrial"/>. Its own steps ask for any changes.</summary>
internal sealed class ChangeJudge(LoneRaft lone)
{
    private readonly RaftNode _raft = lone.Raft;

    /// <summary>Why no change can begin now; null: one can.</summary>
    public MembershipStatus? Hindrance =>
        !_raft.IsLeader ? MembershipStatus.NotLeader
        : _raft.CommitIndex < _raft.Log.FirstIndex || _raft.Log[_raft.CommitIndex].Term != _raft.Term ? MembershipStatus.NotReady
        : IsChanging || !_raft.TransferTarget.IsNone ? MembershipStatus.Busy
        : null;

    public bool IsChanging => _raft.CommitIndex < _raft.MembershipIndex || _raft.Membership.IsJoint;

    public void Step()
    {
        if (lone.Dice.OneIn(4))
        {
            Upgrade();
            return;
        }

        MembershipChange[] changes = [.. Enumerable.Range(0, lone.Dice.Pick(1, 2, 2, 3)).Select(_ => DrawChange())];

        // An entry before the change can be committed without it.
        if (Hindrance is null && lone.Dice.OneIn(2)) _raft.Propose(EntryKind.Noop, default, lone.Now, out _);
        MembershipStatus due = Foresee(changes, out PlainMembers next);
        MembershipStatus status = _raft.ChangeMembership(changes, lone.Now);
        if (status != due) throw new ViolationException($"MEM {string.Join(", ", changes)} of {next} is {status}, and should be {due}");
        Expect(next, "MEM");
    }

    public bool HasCaughtUp(NodeId node) =>
        _raft.ProgressOf(node) is { Counts: true, Match: > 0 } peer && _raft.Log.LastIndex - peer.Match <= lone.Options.LearnerLagMax
        && !_raft.Membership.IdentityOf(node).IsNone;

    /// <summary>What must become of changes that are proposed now, and the members afterwards.</summary>
    public MembershipStatus Foresee(MembershipChange[] changes, out PlainMembers next)
    {
        PlainMembers before = next = PlainMembers.Of(_raft.Membership);
        if (Hindrance is { } hindrance) return hindrance;
        for (int i = 0; i < changes.Length; i++)
        {
            if (changes[i].Node.IsNone || changes[..i].Any(earlier => earlier.Node == changes[i].Node)) return MembershipStatus.Malformed;
            if (changes[i].Target != MembershipTarget.Learner && !_raft.Membership.IsMember(changes[i].Node)) return MembershipStatus.NotMember;
        }

        PlainMembers after = Apply(before, changes);
        if (!HasServers(after.Members)) return MembershipStatus.NoVoterLeft;
        if (after.Members.SequenceEqual(before.Members)) return MembershipStatus.Unchanged;
        if (!after.Voters.Except(before.Voters).All(HasCaughtUp)) return MembershipStatus.NotCaughtUp;
        if (!after.IsQuorum(voter => voter == LoneRaft.Self || (IsInTouch(voter) && _raft.ProgressOf(voter)!.Counts))) return MembershipStatus.WouldStop;
        next = after;
        return MembershipStatus.Proposed;
    }

    public void Expect(PlainMembers due, string tag)
    {
        var members = PlainMembers.Of(_raft.Membership);
        if (!members.IsSameAs(due)) throw new ViolationException($"{tag} the members are {members}, and should be {due}");
    }

    /// <summary>Every majority has a voter with data.</summary>
    public static bool HasServers(Member[] members) =>
        members.Count(member => member is { IsVoter: true, IsWitness: false })
        >= Math.Max(1, members.Count(member => member is { IsVoter: true, IsWitness: true }));

    /// <summary>The configuration that follows: a joint one if several votes come or go.</summary>
    public static PlainMembers Apply(PlainMembers before, MembershipChange[] changes)
    {
        bool isJoint = changes.Count(change => before.Voters.Contains(change.Node) != (change.Target == MembershipTarget.Voter)) > 1;
        List<Member> members = [.. before.Members.Where(member => changes.All(change => change.Node != member.Id))];
        foreach ((NodeId node, MembershipTarget target, string? address, MemberAttributes attributes, _) in changes)
        {
            Member member = before.Members.FirstOrDefault(known => known.Id == node, new Member(node, MembershipRole.Learner, Attributes: attributes));
            MembershipRole? role = target switch
            {
                MembershipTarget.Voter => isJoint && !member.IsVoter ? MembershipRole.Joining : MembershipRole.Voter,
                MembershipTarget.Learner => isJoint && member.IsVoter ? MembershipRole.Demoting : MembershipRole.Learner,
                _ => isJoint && member.IsVoter ? MembershipRole.Leaving : null,
            };
            if (target == MembershipTarget.Voter && !member.IsVoter)
                member = member with { Attributes = member.IsWitness ? MemberAttributes.Witness : default };
            if (role is not null) members.Add(member with { Role = role.Value, Address = address ?? member.Address });
        }

        IEnumerable<NodeId> stayOut = changes.Where(change => change is { Target: MembershipTarget.Removed, StaysOut: true }).Select(change => change.Node);
        NodeId[] removed = [.. before.Removed.Except(changes.Select(change => change.Node)), .. stayOut];
        return before with { Members = [.. members.OrderBy(member => member.Id)], Removed = removed };
    }

    private bool IsInTouch(NodeId node) => lone.Now < _raft.ProgressOf(node)!.LastContact + lone.Options.ElectionTimeoutMax;

    private MembershipChange DrawChange() => new(
        lone.Dice.OneIn(3) ? new NodeId((uint)lone.Dice.Next(PlainMembers.NodesMax + 1)) : lone.Dice.Pick(_raft.Membership.Members).Id,
        (MembershipTarget)lone.Dice.Pick(0, 1, 1, 2),
        lone.Dice.OneIn(4) ? $"h{lone.Dice.Next(99)}:3" : null, (MemberAttributes)lone.Dice.Pick(0, 0, 1, 2, 4, 6), StaysOut: lone.Dice.OneIn(2));

    private void Upgrade()
    {
        MembershipStatus due = Hindrance ?? (
            !_raft.Membership.Members.ToArray().All(member => member.Id == LoneRaft.Self || IsInTouch(member.Id)) ? MembershipStatus.NotCaughtUp
            : _raft.Membership.Level == FeatureLevel.Newest ? MembershipStatus.Unchanged
            : MembershipStatus.Proposed);
        MembershipStatus status = _raft.RaiseFeatureLevel(lone.Now, out _);
        if (status != due) throw new ViolationException($"MEM an upgrade of {_raft.Membership} is {status}, and should be {due}");
    }
}
