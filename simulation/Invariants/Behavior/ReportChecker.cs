using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Reconstructs a node's state from the events that it reports, and compares that with the node after each pass. Every change must be reported exactly once,
/// and nothing else may be reported.
/// </summary>
internal sealed class ReportChecker(Node node)
{
    private readonly RaftNode _raft = node.Raft;
    private (Role Role, long Term, NodeId Leader) _role = (Role.Follower, node.Raft.Term, NodeId.None);
    private Membership _members = node.Raft.Membership;
    private Membership? _committed;
    private DirectoryStatus _standing;
    private bool _isRecovering;
    private bool _isLossAccepted;
    private bool _isAbandoned;
    private bool _hasUnresolvedMismatch;
    private bool _reliesOnWitness;

    public void OnEvent(NodeEvent happened)
    {
        bool isNews = happened switch
        {
            RoleChange change => OnRole(change),
            RecoveryEvent recovery => OnRecovery(recovery),
            MembershipEvent members => OnMembers(members),
            MembersCommitted committed => !ReferenceEquals(_committed, _committed = committed.Membership),
            WitnessEvent { Stage: WitnessStage.ReliedOn } => _reliesOnWitness = true,
            WitnessEvent { Stage: WitnessStage.Relieved } => TrySet(ref _reliesOnWitness, false),
            StateDiffers differs => TrySet(ref _hasUnresolvedMismatch, true) && differs.Own != differs.Others,
            StateConfirmed => TrySet(ref _hasUnresolvedMismatch, false) || _raft.IsWitness || _raft.IsAbandoned,
            _ => true,
        };
        if (!isNews) throw new ViolationException($"TOLD {node.Id} reports {happened}, which does not follow from its earlier reports");
    }

    public void OnPass()
    {
        // Events that are raised at the end of a pass are reported in the next one, which follows immediately.
        if (_raft.Effects.Events.Count > 0) return;
        CheckEqual("its role, term and leader", _role, (_raft.Role, _raft.Term, _raft.Leader));
        if (!ReferenceEquals(_members, _raft.Membership)) CheckEqual("the members", _members.ToString(), _raft.Membership.ToString());
        _members = _raft.Membership;
        if (_raft.MembershipAt(_raft.CommitIndex) is { IsInitial: false } committed) CheckEqual("the committed members", _committed, committed);
        CheckEqual("whether it is abandoned", _isAbandoned, _raft.IsAbandoned);
        if (_raft.IsAbandoned) return;
        CheckEqual("its standing", _standing, _raft.Standing);
        if (!_raft.IsWitness) CheckEqual("whether it has an unresolved digest mismatch", _hasUnresolvedMismatch, node.DoubtIndex > 0);
        CheckEqual("whether it relies on a witness", _reliesOnWitness, _raft.ReliesOnWitness);
        if (_raft.Recovery == RecoveryReason.Superseded) return;
        CheckEqual("whether it is recovering", _isRecovering, _raft.IsRecovering);
        CheckEqual("whether it has accepted a loss", _isLossAccepted, _raft.IsRecovering && _raft.Counts);
    }

    private static bool TrySet(ref bool reported, bool to)
    {
        bool isNews = reported != to;
        reported = to;
        return isNews;
    }

    private bool OnRole(RoleChange change)
    {
        (Role Role, long, NodeId) before = _role;
        _role = (change.To, change.Term, change.Leader);
        _reliesOnWitness = false;
        return change.From == before.Role && (_role != before || change.To == Role.PreCandidate);
    }

    private bool OnRecovery(RecoveryEvent recovery)
    {
        switch (recovery.Stage)
        {
            case RecoveryStage.Began:
                return TrySet(ref _isRecovering, true) && recovery.Reason != RecoveryReason.None;
            case RecoveryStage.Ended or RecoveryStage.Filled:
                // At startup, a node that belongs to no cluster yet reports the end of a recovery that it never began.
                _isLossAccepted = false;
                return TrySet(ref _isRecovering, false) || recovery.Reason == RecoveryReason.None;
            case RecoveryStage.LossAccepted or RecoveryStage.LossOrdered:
                return (TrySet(ref _isLossAccepted, true) || recovery.Stage == RecoveryStage.LossOrdered)
                    && _isRecovering && recovery.Required >= recovery.Last;
            case RecoveryStage.Abandoned:
                return TrySet(ref _isAbandoned, true);
            default:
                return _isRecovering || recovery.Reason == RecoveryReason.Superseded;
        }
    }

    private bool OnMembers(MembershipEvent reported)
    {
        DirectoryStatus before = _standing;
        _standing = reported.Stage switch
        {
            MembershipStage.Recognised => DirectoryStatus.Member,
            MembershipStage.Replaced => DirectoryStatus.Replaced,
            MembershipStage.Removed => DirectoryStatus.Removed,
            MembershipStage.OlderImage => DirectoryStatus.OlderImage,
            MembershipStage.OtherCluster => DirectoryStatus.OtherCluster,
            _ => before,
        };
        if (reported.Stage == MembershipStage.InEffect) _members = reported.Membership;
        return reported.Stage switch
        {
            MembershipStage.InEffect => true,
            MembershipStage.Forming => reported.Membership.IsInitial,
            MembershipStage.PeerReplaced or MembershipStage.PeerOlderImage => !reported.Peer.IsNone,
            _ => _standing != before,
        };
    }

    private void CheckEqual<T>(string what, T reported, T actual)
    {
        if (!EqualityComparer<T>.Default.Equals(reported, actual))
            throw new ViolationException($"TOLD {node.Id} has reported {reported} for {what}; the actual value is {actual}");
    }
}
