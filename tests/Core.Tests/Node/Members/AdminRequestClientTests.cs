using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Tests.Nodes;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>An admin request is forwarded from any node to the leader, and then to the next leader (Z12).</summary>
public sealed class AdminRequestClientTests
{
    private static readonly NodeId N1 = new(1);

    [Fact]
    public void A_request_that_removes_the_leader_is_finished_by_the_next_leader()
    {
        var cluster = new AddressedCluster(3);
        AdminResult result = cluster.SubmitAdminRequest(at: 3, AdminRequest.Change([], [N1]));
        Assert.Equal((AdminStatus.Done, true), (result.Answer.Status, result.MayHaveActed));
        Assert.NotEqual(N1, result.Answer.Node);
        Assert.Equal("n2 n3", cluster[3].Raft.Membership.ToString());
        Assert.Empty(cluster[1].Events.OfType<ChangeProposed>());
    }

    [Fact]
    public void A_step_down_that_names_no_leader_deposes_the_first_one_only()
    {
        var cluster = new AddressedCluster(3);
        long term = cluster[1].Raft.Term;
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 2, AdminRequest.StepDown(NodeId.None)).Answer.Status);
        Assert.Equal((false, term + 1), (cluster[1].Raft.IsLeader, cluster[1].Raft.Term));
    }

    [Fact]
    public void An_admin_request_promotes_a_learner_unless_it_is_read_only()
    {
        var cluster = new AddressedCluster(3);
        cluster.StartLearner(4, MemberAttributes.ReadOnly);
        cluster.StartLearner(5);
        cluster.Run(seconds: 5);
        AdminResult rejected = cluster.SubmitAdminRequest(at: 2, AdminRequest.Change([new(5), new(4)], []));
        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.ReadOnly, new NodeId(4)), MayHaveActed: false), rejected);
        Assert.Equal("n1 n2 n3 (n4) (n5)", cluster[1].Raft.Membership.ToString());
        Assert.Equal(AdminStatus.Done, cluster.SubmitAdminRequest(at: 2, AdminRequest.Change([new(5)], [new(3)])).Answer.Status);
        Assert.Equal("n1 n2 (n4) n5", cluster[1].Raft.Membership.ToString());
    }

    [Fact]
    public void An_idle_node_wakes_for_an_admin_request_for_its_retries_and_for_its_deadline()
    {
        Node node = new LoneNode().Start(voters: 3);
        node.Pump(TimeSpan.Zero);
        TimeSpan deadline = TimeSpan.FromMilliseconds(500);
        PendingAdminRequest request = node.SubmitOrder(AdminRequest.Transfer(N1), deadline);
        Assert.Equal(TimeSpan.Zero, node.NextDeadline);
        TimeSpan now = TimeSpan.Zero;
        for (int passes = 0; passes < 100 && request.Result is null; passes++)
        {
            Assert.True(node.NextDeadline <= now + AddressedCluster.Options.HeartbeatInterval);
            if (node.NextDeadline > now) now = node.NextDeadline;
            node.Tick(now);
            node.Pump(now);
        }

        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.NoLeader), MayHaveActed: false), request.Result);
        Assert.InRange(now, deadline, deadline + AddressedCluster.Options.ElectionTimeoutMin);
    }

    [Fact]
    public void A_node_handles_sixteen_admin_requests_at_a_time_and_rejects_the_next()
    {
        Node node = new LoneNode().Start(voters: 3);
        for (int i = 0; i < 16; i++) Assert.Null(node.SubmitOrder(AdminRequest.Transfer(N1), TimeSpan.MaxValue).Result);
        PendingAdminRequest rejected = node.SubmitOrder(AdminRequest.Transfer(N1), TimeSpan.MaxValue);
        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.Busy), MayHaveActed: false), rejected.Result);
    }
}
