using DEngine.Core.Members;
using DEngine.Core.Raft;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that a leader does not keep its term for long after its quorum has stopped responding, or its disk has begun to hang.</summary>
internal sealed class LeadershipChecker(RaftNode raft, RaftOptions options, DiskWait disk, PeerViews peers)
{
    public void OnPass(in RoleState before, TimeSpan now)
    {
        if (before.Role != Role.Leader || !raft.IsLeader || raft.IsAlone) return;
        TimeSpan bound = Bounds.ForTimeout(options);
        if (!Majorities.Agree(raft.Membership, (Checker: this, Since: now - bound), static (asked, member) => asked.Checker.IsInContact(member, asked.Since)))
            throw new ViolationException($"WAIT {raft.Id} has not heard from a quorum for a long time, but continues to lead");
        if (disk.HasHung(bound, now)) throw new ViolationException($"WAIT {raft.Id} leads on a disk that hangs");
    }

    private bool IsInContact(in Member member, TimeSpan since) => member.Id == raft.Id || peers.Find(member.Id)?.LastContactAt > since;
}
