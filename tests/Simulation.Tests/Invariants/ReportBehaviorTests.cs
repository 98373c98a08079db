using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class ReportBehaviorTests
{
    [Fact]
    public void Each_change_is_reported_once_and_nothing_else_is_reported()
    {
        var stage = new Stage();
        var checker = new ReportChecker(stage.Node(2));
        var follows = new RoleChange(Role.Follower, Role.Follower, 1, N1);
        AssertViolation("TOLD", "its role, term and leader", checker.OnPass);
        checker.OnEvent(follows);
        AssertViolation("TOLD", "the committed members", checker.OnPass);
        checker.OnEvent(new MembersCommitted(stage.Raft(2).Membership));
        checker.OnPass();
        AssertViolation("TOLD", "does not follow", () => checker.OnEvent(follows));
        AssertViolation("TOLD", "does not follow", () => checker.OnEvent(new StateConfirmed(1)));
        checker.OnEvent(new RecoveryEvent(RecoveryStage.Began, RecoveryReason.Damaged, default, default));
        AssertViolation("TOLD", "whether it is recovering", checker.OnPass);
    }

    [Fact]
    public void A_node_may_report_a_peers_directory_as_replaced_only_if_it_was()
    {
        var stage = new Stage("wipe n3");
        MembershipEvent Blame(NodeId peer) => new(MembershipStage.PeerReplaced, stage.Raft(1).Membership, 0, Peer: peer);
        var notice = new IdentityNotice(1, NodeIdentity.None, Incarnation.None, new LogPosition(1, 1));
        ClaimChecker.OnEvent(stage.World, stage[1], Blame(N3));
        ClaimChecker.OnNotice(stage.Raft(1), stage[3], notice);
        AssertViolation("TOLD", "no such thing has happened", () => ClaimChecker.OnEvent(stage.World, stage[1], Blame(N2)));
        AssertViolation("TOLD", "that it is not a member", () => ClaimChecker.OnNotice(stage.Raft(1), stage[2], notice));
    }

    [Fact]
    public void A_term_that_changes_outside_a_frame_or_a_pass_is_detected()
    {
        var stage = new Stage();
        var checker = new NodeBehaviorChecker(stage.Node(2), stage.Plan.Node, stage[2], stage.ReadIndexes(2), _ => false, stage[2].Now);
        checker.OnInput(stage[2].Now);
        stage.Raft(2).OnStaleTerm(N3, new StaleTerm(2), stage[2].Now);
        AssertViolation("TERM", "without a frame or a timeout", () => checker.OnInput(stage[2].Now));
    }
}
