using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Stopping;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Invariants.Administration;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class AdministrationTests
{
    [Fact]
    public void An_admin_request_is_not_decided_before_a_quorum_has_confirmed_the_leader()
    {
        var stage = new Stage();
        var checker = new AdminRequestServerChecker(stage.Raft(1), stage.Options);
        void Respond(ulong token, ulong next, AdminStatus status, params NodeEvent[] reported)
        {
            checker.BeforeRequest();
            checker.OnSent(new OrderResponse(1, next, new AdminResponse(status)));
            checker.OnRequest(new OrderRequest(1, token, AdminRequest.Transfer(N1)), [.. reported], stage[1].Now);
        }

        Respond(0, 7, AdminStatus.Confirming);
        Respond(7, 8, AdminStatus.Confirming);
        AssertViolation("OPR", "without a valid token", () => Respond(7, 9, AdminStatus.Confirming));
        AssertViolation("OPR", "before a quorum", () => Respond(8, 0, AdminStatus.Done, new AdminRequestHandled(AdminRequest.Transfer(N1), default)));
    }

    [Fact]
    public void Leadership_is_not_transferred_while_leader_services_are_running()
    {
        var stage = new Stage();
        var checker = new AdminRequestServerChecker(stage.Raft(1), stage.Options) { HasLeaderServices = () => true };
        AdminRequest request = AdminRequest.Transfer(N2);
        void Respond(ulong token, AdminStatus status, params NodeEvent[] reported)
        {
            checker.BeforeRequest();
            if (status == AdminStatus.Begun) Assert.True(stage.Raft(1).TransferLeadership(N2, stage[1].Now));
            checker.OnSent(new OrderResponse(1, token + 1, new AdminResponse(status)));
            checker.OnRequest(new OrderRequest(1, token, request), [.. reported], stage[1].Now);
        }

        Respond(0, AdminStatus.Confirming);
        stage.World.RunUntil(stage.World.Queue.Now + Ms(50));
        Respond(1, AdminStatus.Busy, new AdminRequestHandled(request, default));
        AssertViolation("OPR", "while its leader services are running", () => Respond(2, AdminStatus.Begun, new AdminRequestHandled(request, default)));
    }

    [Fact]
    public void An_admin_request_must_end_in_time_and_its_message_may_be_sent_only_while_it_is_pending()
    {
        var stage = new Stage();
        var checker = new AdminRequestClientChecker(stage.Raft(2), stage.Options);
        AdminRequest request = AdminRequest.Transfer(N3);
        checker.OnGiven(new PendingAdminRequest(request, Ms(100)));
        checker.OnPass(Ms(100));
        AssertViolation("OPR", "has not ended", () => checker.OnPass(Ms(2000)));
        AssertViolation("OPR", "without a pending admin request", () => checker.OnSent(N1, new OrderRequest(1, 0, request), default));
    }

    [Fact]
    public void A_stale_learner_is_reported_once_and_not_early()
    {
        var stage = new Stage();
        TimeSpan now = stage[1].Now;
        stage.Raft(1).ChangeMembership([new(new(4), MembershipTarget.Learner, Attributes: MemberAttributes.Promotable)], now);
        var checker = new PromotionChecker(stage.Raft(1), stage.Options);
        var stalls = new LearnerStalls(new(4), 2);
        checker.BeforePass(now);
        checker.OnPass(now);
        AssertViolation("OPR", "too early or twice", () => checker.OnEvent(stalls, now));
        now += stage.Options.StaleLearnerTimeout / 2;
        checker.OnEvent(stalls, now);
        AssertViolation("OPR", "too early or twice", () => checker.OnEvent(stalls, now));
        checker.OnPass(now);
    }

    [Fact]
    public void A_route_to_a_non_member_must_expire()
    {
        var stage = new Stage();
        PeerRoute[] routes = [new(new(4), ["n4:1"])];
        var checker = new RouteChecker(stage.Raft(1), stage.Options, () => routes);
        checker.OnSent(new(4));
        checker.OnPass(default);
        AssertViolation("OPR", "uses the addresses 'n4:1'", () => checker.OnPass(stage.Options.ElectionTimeoutMax * 100));
    }

    [Fact]
    public void A_leader_forgets_what_an_earlier_incarnation_of_a_follower_acknowledged()
    {
        var stage = new Stage();
        var checker = new MembershipStatusChecker(stage.Raft(1), stage.Options);
        var received = stage.From(2, new HeartbeatResponse(1, 1, stage[2].Identity));
        checker.BeforeFrame(N2, received.Sender);
        checker.OnFrame(received, []);
        received = received with { Sender = received.Sender with { Incarnation = new(9, 9) } };
        checker.BeforeFrame(N2, received.Sender);
        AssertViolation("IDN", "keeps match 1", () => checker.OnFrame(received, []));
    }

    [Fact]
    public void The_status_returned_for_a_membership_change_must_be_accurate()
    {
        var stage = new Stage();
        RaftNode raft = stage.Raft(1);
        var checker = new ChangeChecker(raft, stage.Options);
        MembershipChange[] changes = [new(N3, MembershipTarget.Learner)];
        TimeSpan now = stage[1].Now;
        AssertViolation("MEM", "with WouldStop", () => checker.Check(changes, () => MembershipStatus.WouldStop, now));
        AssertViolation("MEM", "with Proposed", () => checker.Check(changes, () => MembershipStatus.Proposed, now));
        checker.Check(changes, () => raft.ChangeMembership(changes, now), now);
    }

    [Fact]
    public void A_leader_that_stops_waits_for_its_successor()
    {
        var stage = new Stage();
        var limits = new StopLimits(Ms(10), Ms(10), Ms(10));
        var checker = new StopChecker(stage.Node(1), limits, stage[1]);
        TimeSpan now = stage[1].Now;
        Assert.False(checker.Check(new StopSequence(stage.Node(1), limits, stage[1]).Step, now));
        AssertViolation("STOP", "does not wait", () => checker.Check(_ => true, now));
    }
}
