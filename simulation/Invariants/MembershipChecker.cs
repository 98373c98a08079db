using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks which nodes are treated as members, and whether each change is justified. A leader changes the membership only on request, one change at a time, and
/// only after it has committed an entry in its term (Z1). A configuration is in effect for as long as the log contains it (Z2). Two consecutive configurations
/// differ by one voter, or the first is joint (Z3). A learner becomes a voter when it has caught up, and a node without a vote does not lead. All of this is
/// computed independently of the engine's own rules.
/// </summary>
internal sealed class MembershipChecker(SafetyChecker checker, int nodeCount, long learnerLagMax)
{
    private readonly List<MembershipChange[]>[] _requestedChanges = [.. Enumerable.Range(0, nodeCount).Select(_ => new List<MembershipChange[]>())];

    /// <summary>Records that an operator has requested a membership change from a node.</summary>
    public void OnAsked(int position, MembershipChange[] changes) => _requestedChanges[position].Add(changes);

    /// <summary>Checks the membership entries that a leader created in its own term, when it submits them to its disk.</summary>
    public void OnAppended(int position, Node node, PersistBatch batch)
    {
        foreach (ref readonly Entry entry in batch.Entries)
        {
            if (entry.Kind != EntryKind.Membership || !node.Raft.IsLeader || entry.Term != node.Raft.Term) continue;
            CheckChange(position, node.Raft, entry);
        }
    }

    /// <summary>
    /// Checks that a new leader was elected by a majority of each half of the configuration in its log. Forming a cluster requires the votes of all members.
    /// </summary>
    /// <param name="node">The elected node.</param>
    /// <param name="term">The term it leads.</param>
    /// <param name="hasVote">Returns whether a member, on the directory by which it is known, voted for the node in that term.</param>
    /// <param name="possible">
    /// Every configuration that may still take effect. A node that is a voter in one of them may be the only node that can be elected.
    /// </param>
    public static void OnElected(Node node, long term, Func<Member, bool> hasVote, IEnumerable<Membership> possible)
    {
        RaftNode raft = node.Raft;
        if (!raft.IsLeader || raft.Term != term) return;
        long before = raft.Log.LastIndex;
        while (raft.Log.TryTermAt(before, out long at) && at == term && before > raft.Log.Base.Index) before--;
        Membership members = raft.MembershipAt(before);
        bool Agrees(Member member) => member.Id == node.Id || hasVote(member);
        bool isElected = members.IsInitial ? Array.TrueForAll(members.Members.ToArray(), Agrees) : Majorities.Agree(members, Agrees);
        if (!isElected) throw new ViolationException($"MEM {node.Id} leads term {term} without the votes of a quorum; the members are {members}");
        bool isVoter = possible.Any(other => other.IsVoter(node.Id));
        for (long index = before; !isVoter && index >= raft.CommitIndex; index--) isVoter = raft.MembershipAt(index).IsVoter(node.Id);
        if (!isVoter) throw new ViolationException($"MEM {node.Id} leads term {term} but has no vote; the members are {members}");
    }

    /// <summary>
    /// Returns true if a node must campaign in its next pass: it is a healthy follower whose election timeout has expired, and it is a voter in a configuration
    /// that may still be in effect (thesis §4.2.2).
    /// </summary>
    public static bool MustCampaign(RaftNode raft, TimeSpan now)
    {
        if (raft.Role != Role.Follower || now < raft.NextDeadline || !raft.IsMember || raft.IsRecovering || raft.DurableTicket != raft.LastTicket) return false;
        if (raft.Abstains(now)) return false;
        for (long index = raft.CommitIndex; index <= raft.Log.LastIndex; index++)
        {
            if (raft.MembershipAt(index) is var members && members.IsVoter(raft.Id) && members.IdentityOf(raft.Id) == raft.Identity) return true;
        }

        return false;
    }

    /// <summary>Checks a node that tells another node to take over leadership.</summary>
    public static void OnHandOver(Node node, NodeId target)
    {
        Membership members = node.Raft.Membership;
        if (!members.IsVoter(target))
            throw new ViolationException($"MEM {node.Id} transfers leadership to {target}, which has no vote; the members are {members}");
        if (members.IsWitness(target)) throw new ViolationException($"WIT {node.Id} transfers leadership to {target}, a witness");
        RaftNode raft = node.Raft;
        if (!raft.IsLeader && !members.IsVoter(node.Id) && raft.MembershipIndex > raft.CommitIndex && raft.Log.Last.Term == raft.Term)
            throw new ViolationException($"MEM {node.Id} leaves its leadership to {target}, but has not committed the members {members}");
    }

    /// <summary>Checks a node at the end of a pass.</summary>
    public void OnPass(int position, Node node)
    {
        _requestedChanges[position].Clear();
        RaftNode raft = node.Raft;
        bool hasCommitted = raft.Log.TryTermAt(raft.CommitIndex, out long committed) && committed == raft.Term;
        if (raft.IsLeader && hasCommitted && raft.MembershipIndex <= raft.CommitIndex && !raft.Membership.IsVoter(node.Id))
            throw new ViolationException($"MEM {node.Id} continues to lead in term {raft.Term}; the members have long been {raft.Membership}");
        if (raft.IsLeader) CheckDirectories(raft);
        if (raft.IsRecovering || checker.MembershipIn(raft.Log) is not { } known || known.Membership.Equals(raft.Membership)) return;
        throw new ViolationException($"MEM {node.Id} considers the members to be {raft.Membership}, but its log has, at {known.Position}, {known.Membership}");
    }

    /// <summary>Checks that a leader tracks each member only on the directory that the membership records, and not on an earlier one (Z4).</summary>
    private static void CheckDirectories(RaftNode leader)
    {
        foreach (PeerProgress peer in leader.Peers)
        {
            NodeIdentity known = leader.Membership.IdentityOf(peer.Id);
            if (!known.IsNone && !peer.Identity.IsNone && peer.Identity != known)
                throw new ViolationException($"IDN {leader.Id} counts {peer.Id} on a directory other than the one that the members know it by");
        }
    }

    /// <summary>
    /// Returns true if this is a leader's first entry, and it records that the history branches after an accepted data loss (Z6). The members stay the same, so
    /// it is not a membership change.
    /// </summary>
    private static bool BranchesOff(RaftNode leader, in Entry entry, Membership before, Membership next) =>
        leader.Log.TryTermAt(entry.Index - 1, out long term) && term < entry.Term && before.History.IsFormed && before.History.Branch != next.History.Branch
        && before.History.Root == next.History.Root && before.Members.SequenceEqual(next.Members);

    private void CheckChange(int position, RaftNode leader, in Entry entry)
    {
        Membership before = leader.MembershipAt(entry.Index - 1);
        Membership next = leader.MembershipAt(entry.Index);
        if (BranchesOff(leader, entry, before, next)) return;
        if (Majorities.Agree(next, member => member.IsWitness)) throw new ViolationException($"WIT {leader.Id} makes the witnesses a quorum of {next}");
        for (long index = entry.Index - 1; index > leader.CommitIndex; index--)
        {
            if (leader.Log[index].Kind == EntryKind.Membership)
                throw new ViolationException($"MEM {leader.Id} changes the members to {next} at {entry.Position}; the change at {index} is not committed yet");
        }

        // The very first entry lists the nodes that form the cluster, and is itself what the first leader has to commit.
        bool hasCommitted = leader.Log.TryTermAt(leader.CommitIndex, out long committed) && committed == leader.Term;
        if (!before.IsInitial && !hasCommitted)
            throw new ViolationException($"MEM {leader.Id} changes the members to {next} at {entry.Position}, but has committed nothing in term {leader.Term}");
        if (!IsChangeJustified(position, before, next))
            throw new ViolationException($"MEM {leader.Id} changes the members from {before} to {next} at {entry.Position}; nobody has asked for that");
        if (!before.IsInitial && FindUnintendedChange(position, before, next) is { } lost)
            throw new ViolationException($"MEM {leader.Id} changes {lost} in the membership entry at {entry.Position}, from {before} to {next}");
        foreach (ref readonly Member member in next.Members)
        {
            if (HasVote(member) && !before.IsVoter(member.Id)) CheckPromotion(leader, member, entry.Position);
        }
    }

    /// <summary>
    /// Returns a description of something that a change failed to preserve although it was not meant to affect it, or null if there is nothing.
    /// </summary>
    private string? FindUnintendedChange(int position, Membership before, Membership next)
    {
        bool IsNamed(NodeId node) => _requestedChanges[position].Exists(changes => changes.Any(change => change.Node == node));
        if (next.History != before.History || next.Losses != before.Losses || next.Level < before.Level) return "the history or the feature level";
        NodeId[] removed = [.. before.Removed, .. next.Removed];
        if (removed.Any(node => before.Removed.Contains(node) != next.Removed.Contains(node) && !IsNamed(node))) return "the removed nodes";
        if (removed.Any(node => next.Removed.Contains(node) && next.Find(node) is { Role: not MembershipRole.Leaving })) return "a removed node";
        foreach (Member was in before.Members)
        {
            if (next.Find(was.Id) is not { } member) continue;
            if (_requestedChanges[position].Exists(
                changes => changes.Any(change => change.Node == was.Id && change.NewDirectory?.Directory == member.Identity)))
            {
                MemberAttributes due = HasVote(was) ? was.Attributes | MemberAttributes.Replacing : was.Attributes;
                if (HasVote(member) || member.Attributes != due || member.Address != was.Address) return "more than the directory of an empty member";
                continue;
            }

            if (!was.Identity.IsNone && (member.Identity != was.Identity || member.Incarnation.Starts < was.Incarnation.Starts)) return "a directory";
            if (member.Address != was.Address && (member.Address is null || !IsNamed(was.Id))) return "an address";
            if (member.Attributes != (HasVote(member) ? was.Attributes & MemberAttributes.Witness : was.Attributes)) return "attributes";
        }

        return null;
    }

    /// <summary>
    /// Checks that a promoted node has the leader's log as of the promotion, except for the lag that a learner is allowed, in entries or in time (thesis
    /// §4.2.1).
    /// </summary>
    private void CheckPromotion(RaftNode leader, in Member promoted, LogPosition at)
    {
        long requiredIndex = at.Index - 1 - learnerLagMax;
        while (requiredIndex > leader.Log.Base.Index && leader.Log[at.Index].Stamp.Time - leader.Log[requiredIndex].Stamp.Time < leader.Options.CatchUpTime)
            requiredIndex--;
        if (requiredIndex <= leader.Log.Base.Index || !leader.Log.TryTermAt(requiredIndex, out long term)) return;
        DurableShadow disk = checker.DiskOf((int)promoted.Id.Value - 1);
        var position = new LogPosition(term, requiredIndex);
        if (!disk.Holds(position) && !disk.HasLost(position))
            throw new ViolationException($"MEM {leader.Id} gives {promoted.Id} a vote at {at}; its disk holds {disk.LastIndex} entries, but not {position}");
    }

    /// <summary>
    /// Returns true if a change is justified: it completes a joint configuration, it leaves all roles as they are (as when directories become known), or an
    /// operator has just requested it. A change of several voters must use a joint configuration whose old half contains all previous voters.
    /// </summary>
    private bool IsChangeJustified(int position, Membership before, Membership next)
    {
        SortedDictionary<NodeId, bool> end = FinalRolesOf(next);
        bool keepsRoles = FinalRolesOf(before).SequenceEqual(end);
        if (before.IsJoint || before.IsInitial) return keepsRoles && !next.IsJoint;
        bool isJointOfThese = !next.IsJoint || before.Members.ToArray().Where(HasVote).All(voter => next.Find(voter.Id) is { WasVoter: true });
        int votersChanged = CountNewVoters(before, next) + CountNewVoters(next, before);
        if (!isJointOfThese || next.IsJoint != votersChanged > 1) return false;
        return keepsRoles ? !next.IsJoint : _requestedChanges[position].Exists(changes => Change(before, changes).SequenceEqual(end));
    }

    private static int CountNewVoters(Membership before, Membership next) =>
        next.Members.ToArray().Count(member => HasVote(member) && !HasVote(before.FindOrDefault(member.Id)));

    /// <summary>Returns the members that remain once a configuration is no longer joint, and whether each one is a voter.</summary>
    private static SortedDictionary<NodeId, bool> FinalRolesOf(Membership membership)
    {
        var end = new SortedDictionary<NodeId, bool>();
        foreach (ref readonly Member member in membership.Members)
        {
            if (member.Role != MembershipRole.Leaving) end.Add(member.Id, HasVote(member));
        }

        return end;
    }

    private static SortedDictionary<NodeId, bool> Change(Membership before, MembershipChange[] changes)
    {
        SortedDictionary<NodeId, bool> end = FinalRolesOf(before);
        foreach (MembershipChange change in changes)
        {
            if (change.Target == MembershipTarget.Removed) end.Remove(change.Node);
            else end[change.Node] = change.Target == MembershipTarget.Voter;
        }

        return end;
    }

    private static bool HasVote(Member member) => member.Role is MembershipRole.Voter or MembershipRole.Joining;
}
