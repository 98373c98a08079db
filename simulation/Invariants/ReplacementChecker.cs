using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks what an operator is told about the replacement of a node (Z4). The replacement may be reported as complete only when the node is a voter, on a
/// directory that it has run on since the request. "Nothing to replace" may be reported only if that was already the case. The check uses the committed log and
/// the node's own disk.
/// </summary>
internal sealed class ReplacementChecker(SafetyChecker checker)
{
    /// <summary>
    /// Checks the member that a leader has added again. <paramref name="address"/> is the address at which the node listens, or null if the run uses no
    /// addresses.
    /// </summary>
    public static void OnAdded(SimulatedNode leader, SimulatedNode node, string? address)
    {
        Member? added = leader.Node!.Raft.Membership.Find(node.Id);
        if (added is not { IsVoter: false } member || member.Address != address || (member.IsWitness && !node.IsWitness))
            throw new ViolationException($"RPL {leader.Id} adds {node.Id} again as {added}");
    }

    /// <summary>Checks a leader's response to a replacement request.</summary>
    /// <param name="leader">The node that was asked.</param>
    /// <param name="node">The node that is to be replaced.</param>
    /// <param name="step">The leader's response.</param>
    /// <param name="directories">All directories that the node has run on since the operator's first request.</param>
    public void OnStep(SimulatedNode leader, SimulatedNode node, in ReplacementStep step, HashSet<NodeIdentity> directories)
    {
        RaftNode raft = leader.Node!.Raft;
        if (step.Change == MembershipTarget.Removed && !node.HasChangedDirectory)
            throw new ViolationException($"RPL {leader.Id} removes {node.Id}, which has always run on the directory that the members know");
        if (step.Reason == ReplacementReason.Unknown || (step.Reason == ReplacementReason.IsLeader && leader != node))
            throw new ViolationException($"RPL {leader.Id} rejects the replacement of {node.Id}: {step.Reason}");
        if (step.Stage != ReplacementStage.Done && step.Reason != ReplacementReason.NotReplaced) return;

        Membership members = raft.MembershipAt(raft.CommitIndex);
        string prefix = $"RPL {leader.Id} reports for {node.Id}: {(step.Stage == ReplacementStage.Done ? "replaced" : "nothing to replace")}";
        if (members.Find(node.Id) is not { Role: MembershipRole.Voter } member) throw new ViolationException($"{prefix}; the members are {members}");
        if (!directories.Contains(member.Identity)) throw new ViolationException($"{prefix}; the members know it by a directory that it does not run on");
        if (step.Stage != ReplacementStage.Done || checker.MembershipIn(raft.Log) is not { Position.Index: > 0 and var index } known) return;
        DurableShadow disk = checker.DiskOf(node.Position);
        if (index <= checker.CommittedCount && !disk.Holds(known.Position) && !disk.HasLost(known.Position))
            throw new ViolationException($"{prefix}; its disk holds {disk.LastIndex} entries, but not {known.Position}, which records that");
    }
}
