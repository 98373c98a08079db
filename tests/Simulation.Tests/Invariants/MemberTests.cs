using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Tests the checkers of members, directories and admin requests.</summary>
public sealed class MemberTests
{
    [Fact]
    public void Members_change_only_on_request()
    {
        var stage = new Stage();
        MembershipChange[] changes = [new(N3, MembershipTarget.Learner)];
        RaftNode leader = stage.Raft(1);
        leader.ChangeMembership(changes, stage[1].Now);
        MembershipChecker checker = stage.World.Memberships;
        AssertViolation("MEM", "nobody has asked", () => checker.OnAppended(0, stage.Node(1), leader.Effects.Persist));
        checker.OnAsked(0, changes);
        checker.OnAppended(0, stage.Node(1), leader.Effects.Persist);
        MembershipChecker.OnHandOver(stage.Node(1), N2);
        AssertViolation("MEM", "which has no vote", () => MembershipChecker.OnHandOver(stage.Node(1), N3));
    }

    [Fact]
    public void A_leader_has_the_votes_of_a_quorum()
    {
        var stage = new Stage();
        MembershipChecker.OnElected(stage.Node(1), 1, voter => voter.Id == N2, [stage.Raft(1).Membership]);
        AssertViolation("MEM", "without the votes", () => MembershipChecker.OnElected(stage.Node(1), 1, _ => false, []));
    }

    [Fact]
    public void A_wrong_directory_raises_no_term_and_serves_nothing()
    {
        var stage = new Stage("wipe n3 for 1ms; until n3 replaced");
        DirectoryChecker checker = stage.World.Directories;
        checker.OnServed(stage[2]);
        AssertViolation("IDN", "has been notified", () => checker.OnServed(stage[3]));
        checker.OnFrameProcessed(1, stage.Node(2), termBefore: 0, speaker: 2, MessageKind.StaleTerm, reason: null);
        AssertViolation("IDN", "goes from term 0 to 1",
            () => checker.OnFrameProcessed(1, stage.Node(2), termBefore: 0, speaker: 2, MessageKind.StaleTerm, "is wiped"));
        checker.OnVote(N2, N1, term: 1);
        AssertViolation("IDN", "votes for n3", () => checker.OnVote(N2, N3, term: 1));
    }

    [Fact]
    public void A_healthy_member_is_not_removed_and_a_wiped_one_is_not_reported_as_replaced_too_early()
    {
        var stage = new Stage("wipe n3");
        ReplacementChecker checker = stage.World.Replacements;
        void Step(int node, ReplacementStep step) => checker.OnStep(stage[1], stage[node], step, [stage[node].Identity]);
        var removal = new ReplacementStep(ReplacementStage.Waits, Change: MembershipTarget.Removed);
        Step(3, removal);
        Step(2, new ReplacementStep(ReplacementStage.Done));
        AssertViolation("RPL", "removes n2", () => Step(2, removal));
        AssertViolation("RPL", "a directory that it does not run on", () => Step(3, new ReplacementStep(ReplacementStage.Done)));
    }

    [Fact]
    public void An_admin_request_is_executed_only_while_it_is_pending_and_is_reported_done_only_when_it_is()
    {
        var stage = new Stage("drop n2>n1 OrderRequest");
        AdminRequestChecker checker = stage.World.AdminRequests;
        AdminRequest request = AdminRequest.Change([], [N3]);
        var proposed = new ChangeProposed([new MembershipChange(N3, MembershipTarget.Removed, StaysOut: true)], request, stage.Raft(1).Membership);
        AssertViolation("OPR", "which has already ended", () => checker.OnProposed(stage[1], term: 1, proposed));
        stage[2].SubmitAdminRequest(request, Ms(1000));
        checker.OnProposed(stage[1], term: 1, proposed);
        AssertViolation("OPR", "the members were",
            () => _ = new Stage("drop n2>n1 OrderRequest; order n2 remove n3; wait 1ms; send n1>n2 OrderResponse answer Done; wait 1ms"));
    }

    [Fact]
    public void A_deposed_leader_may_append_an_admin_request_that_has_ended_because_its_entry_cannot_be_committed()
    {
        var stage = new Stage("isolate n1; wait 70ms; elect n2; wait 50ms");
        var proposed = new ChangeProposed(
            [new MembershipChange(N3, MembershipTarget.Removed, StaysOut: true)], AdminRequest.Change([], [N3]), stage.Raft(1).Membership);
        stage.World.AdminRequests.OnProposed(stage[1], term: 1, proposed);
        AssertViolation("OPR", "which has already ended", () => stage.World.AdminRequests.OnProposed(stage[2], stage.Raft(2).Term, proposed));
    }
}
