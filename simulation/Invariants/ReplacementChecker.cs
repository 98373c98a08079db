using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Judges what an operator is told about the replacement of a node (Z4): that it is over only when the node votes, on the directory that it has run on since;
/// and that there is nothing to replace only when that was so before. Worked out from what is committed and from the node's own disk.
/// </summary>
internal sealed class ReplacementChecker(SafetyChecker checker)
{
    /// <summary>A leader has taken the node in again, which listens at this address; null: the run has none.</summary>
    public static void OnAdded(SimulatedNode leader, SimulatedNode node, string? address)
    {
        Member? added = leader.Node!.Raft.Membership.Find(node.Id);
        if (added is not { IsVoter: false } member || member.Address != address || (member.IsWitness && !node.IsWitness))
            throw new ViolationException($"RPL {leader.Id} takes {node.Id} in again as {added}");
    }

    /// <summary>A leader has answered.</summary>
    /// <param name="leader">The node that was asked.</param>
    /// <param name="node">The node that is to be replaced.</param>
    /// <param name="step">The answer.</param>
    /// <param name="directories">All that the node has run on since the operator first asked.</param>
    public void OnStep(SimulatedNode leader, SimulatedNode node, in ReplacementStep step, HashSet<NodeIdentity> directories)
    {
        RaftNode raft = leader.Node!.Raft;
        if (step.Change == MembershipTarget.Removed && !node.HasChangedDirectory)
            throw new ViolationException($"RPL {leader.Id} removes {node.Id}, which has always run on the directory that the members know");
        if (step.Reason == ReplacementReason.Unknown || (step.Reason == ReplacementReason.IsLeader && leader != node))
            throw new ViolationException($"RPL {leader.Id} refuses to replace {node.Id}: {step.Reason}");
        if (step.Stage != ReplacementStage.Done && step.Reason != ReplacementReason.NotReplaced) return;

        Membership members = raft.MembershipAt(raft.CommitIndex);
        string said = $"RPL {leader.Id} says of {node.Id}: {(step.Stage == ReplacementStage.Done ? "replaced" : "nothing to replace")}";
        if (members.Find(node.Id) is not { Role: MembershipRole.Voter } member) throw new ViolationException($"{said}; the members are {members}");
        if (!directories.Contains(member.Identity)) throw new ViolationException($"{said}; the members know it by a directory that it does not run on");
        if (step.Stage != ReplacementStage.Done || checker.MembershipIn(raft.Log) is not { Position.Index: > 0 and var index } known) return;
        DurableShadow disk = checker.DiskOf(node.Position);
        if (index <= checker.CommittedCount && !disk.Holds(known.Position) && !disk.HasLost(known.Position))
            throw new ViolationException($"{said}; its disk holds {disk.LastIndex} entries, and not {known.Position}, which says so");
    }
}
