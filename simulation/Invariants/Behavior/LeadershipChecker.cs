using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that a leader keeps its term while a quorum responds, its disk works and it commits entries, and not much longer than that. It may attempt a
/// leadership transfer only for a reason, and for a limited time.
/// </summary>
internal sealed class LeadershipChecker(RaftNode raft, RaftOptions options, DiskWait disk, PeerViews peers)
{
    /// <summary>When the node last had a reason to begin a transfer.</summary>
    private TimeSpan? _mayTransferAt;

    /// <summary>The first entry that is waiting to be committed: since when it has been the first, the term, and its index.</summary>
    private (TimeSpan Since, long Term, long Index) _waiting;

    /// <summary>Whether this node has a pending admin request from an operator, which it may serve itself in any pass.</summary>
    public bool HasAdminRequest { get; set; }

    public void OnFrame(in ReceivedFrame received, in RoleState before, TimeSpan now)
    {
        if (before.Role != Role.Leader) return;

        // A step-down because of a higher term is covered by the checks of term changes.
        if (!raft.IsLeader && raft.Term == before.Term && !(received.Kind == MessageKind.IdentityNotice && !raft.IsMember))
            throw TermViolation($"steps down because of a {received.Kind} from {received.From}");
        if (received.Kind == MessageKind.OrderRequest) _mayTransferAt = now;
    }

    /// <summary>Records that the node has a reason to transfer leadership, such as a request for a transfer or a shutdown.</summary>
    public void OnTransferAsked(TimeSpan now) => _mayTransferAt = now;

    public void OnPass(in RoleState before, TimeSpan now)
    {
        if (before.Role != Role.Leader) return;
        bool hasDiskTrouble = raft.IsStorageFull || raft.Resources.IsStateCorrupted || disk.HasWaited(Bounds.MinWaitBeforeGivingUp(options), now);
        if (!raft.IsLeader)
        {
            bool isVoter = raft.IsMember && raft.Membership.IsVoter(raft.Id);
            bool isStalled = _waiting.Term == raft.Term && _waiting.Index > raft.CommitIndex && now - _waiting.Since >= options.ElectionTimeoutMax * 2;
            if (isVoter && !hasDiskTrouble && !isStalled && HasQuorumContact(now - Bounds.MinWaitBeforeGivingUp(options), surely: true))
                throw TermViolation("steps down, although a quorum responds to it, its disk works and it commits");
            return;
        }

        long first = Math.Min(raft.CommitIndex + 1, raft.Log.LastIndex);
        if ((_waiting.Term, _waiting.Index) != (raft.Term, first)) _waiting = (now, raft.Term, first);
        TimeSpan bound = Bounds.ForTimeout(options);
        if (!raft.IsAlone && !HasQuorumContact(now - bound, surely: false))
            throw WaitViolation("has not heard from a quorum for a long time, but continues to lead");
        if (!raft.IsAlone && disk.HasHung(bound, now)) throw WaitViolation("leads on a disk that hangs");
        if (HasAdminRequest || hasDiskTrouble) _mayTransferAt = now;
        if (!raft.TransferTarget.IsNone && !(now - _mayTransferAt <= bound))
            throw TermViolation($"transfers leadership to {raft.TransferTarget}, or keeps trying to, although its disk works and there was no recent request");
    }

    private bool HasQuorumContact(TimeSpan since, bool surely) => Majorities.Agree(
        raft.Membership, (Checker: this, Since: since, Surely: surely), static (asked, member) => asked.Checker.IsInContact(member, asked.Since, asked.Surely));

    private bool IsInContact(in Member member, TimeSpan since, bool surely) =>
        member.Id == raft.Id || (peers.Find(member.Id) is { } peer && (surely ? peer.Progress.Counts && peer.RespondedAt > since : peer.LastContactAt > since));

    private ViolationException TermViolation(string what) => new($"TERM {raft.Id} {what}, in term {raft.Term}");

    private ViolationException WaitViolation(string what) => new($"WAIT {raft.Id} {what}");
}
