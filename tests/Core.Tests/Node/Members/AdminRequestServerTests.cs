using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Tests.Nodes;
using DEngine.Core.Tests.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>
/// A leader decides an admin request from the peer responses that it has received since the request arrived. It first returns a token, and
/// acts only when the request comes again with that token. A token is valid once, so a duplicated message does not act twice (Z12).
/// </summary>
public sealed class AdminRequestServerTests
{
    private static readonly NodeId N1 = new(1);
    private static readonly NodeId N2 = new(2);
    private static readonly NodeId N3 = new(3);

    [Fact]
    public void A_leader_that_was_cut_off_just_before_a_request_decides_nothing()
    {
        var desk = new Desk(3);
        desk.Cluster.Cut(1);
        Assert.Equal(AdminStatus.Confirming, desk.AskAroundOneRound(AdminRequest.Transfer(N1)));
        desk.Cluster.Heal();
        desk.RunHeartbeatRound();
        Assert.Equal(AdminStatus.Done, desk.Ask(AdminRequest.Transfer(N1)));
    }

    [Fact]
    public void Leadership_is_not_handed_to_a_node_that_fell_silent_just_before_the_request()
    {
        var desk = new Desk(3);
        desk.Cluster.Cut(2);
        Assert.Equal(AdminStatus.NotHeard, desk.AskAroundOneRound(AdminRequest.Transfer(N2)));
        Assert.True(desk.Raft.TransferTarget.IsNone);
    }

    [Fact]
    public void A_response_to_one_round_after_the_request_is_enough_to_show_that_a_node_is_alive()
    {
        var desk = new Desk(3);
        Assert.Equal(AdminStatus.Begun, desk.AskAroundOneRound(AdminRequest.Transfer(N2)));
        Assert.Equal(N2, desk.Raft.TransferTarget);
    }

    [Theory]
    [InlineData(1u)]
    [InlineData(2u)]
    public void A_voter_is_not_removed_until_a_quorum_of_the_remaining_voters_has_responded_since_the_request(uint removed)
    {
        var desk = new Desk(3);
        AdminRequest request = AdminRequest.Change([], [new NodeId(removed)]);
        desk.Cluster.Cut(3);
        Assert.Equal(AdminStatus.NoQuorum, desk.AskAroundOneRound(request));
        Assert.Equal(("n1 n2 n3", NodeId.None), (desk.Raft.Membership.ToString(), desk.Raft.TransferTarget));
        desk.Cluster.Heal();
        desk.RunHeartbeatRound();
        Assert.Equal(AdminStatus.Begun, desk.Ask(request));
    }

    [Fact]
    public void A_learner_that_fell_silent_just_before_the_request_is_not_promoted()
    {
        var desk = new Desk(3, learners: 1);
        desk.Cluster.Cut(3);
        Assert.Equal(AdminStatus.NotHeard, desk.AskAroundOneRound(AdminRequest.Change([N3], [])));
        Assert.False(desk.Raft.Membership.IsVoter(N3));
    }

    [Fact]
    public void The_only_voter_neither_steps_down_nor_leaves()
    {
        var desk = new Desk(2, learners: 1);
        Assert.Equal(AdminStatus.LastVoter, desk.AskAroundOneRound(AdminRequest.StepDown(N1)));
        Assert.Equal(AdminStatus.LastVoter, desk.AskAroundOneRound(AdminRequest.Change([], [N1])));
    }

    [Fact]
    public void A_learner_cannot_lead_and_a_non_member_cannot_lead_leave_or_be_promoted()
    {
        var desk = new Desk(3, learners: 1);
        var nonMember = new NodeId(9);
        Assert.Equal(AdminStatus.NotVoter, desk.AskAroundOneRound(AdminRequest.Transfer(N3)));
        Assert.Equal(AdminStatus.NotMember, desk.AskAroundOneRound(AdminRequest.Transfer(nonMember)));
        Assert.Equal(AdminStatus.NotMember, desk.AskAroundOneRound(AdminRequest.Change([], [nonMember])));
        Assert.Equal(AdminStatus.NotJoined, desk.AskAroundOneRound(AdminRequest.Change([nonMember], [])));
    }

    [Fact]
    public void A_token_is_valid_only_once()
    {
        var desk = new Desk(3);
        desk.Ask(AdminRequest.Transfer(N1));
        ulong token = desk.Token;
        desk.RunHeartbeatRound();
        Assert.Equal(AdminStatus.Done, desk.Ask(AdminRequest.Transfer(N1)));
        desk.Token = token;
        Assert.Equal(AdminStatus.Expired, desk.Ask(AdminRequest.Transfer(N1)));
    }

    [Fact]
    public void A_token_from_before_a_change_of_the_members_undoes_nothing()
    {
        var desk = new Desk(3);
        AdminRequest promotion = AdminRequest.Change([N3], []);
        desk.Ask(promotion);
        Assert.Equal(MembershipStatus.Proposed, desk.Raft.ChangeMembership([new(N3, MembershipTarget.Learner)], desk.Cluster.Now));
        desk.RunHeartbeatRound();
        Assert.Equal(desk.Raft.MembershipIndex, desk.Raft.CommitIndex);
        Assert.Equal(AdminStatus.Busy, desk.Ask(promotion));
        Assert.False(desk.Raft.Membership.IsVoter(N3));
    }

    [Fact]
    public void A_token_ends_with_its_term()
    {
        var desk = new Desk(3);
        desk.Ask(AdminRequest.Transfer(N2));
        desk.Cluster.Deliver(2, 1, new StaleTerm(desk.Raft.Term + 1));
        desk.Cluster.Elect(1);
        desk.RunHeartbeatRound();
        Assert.Equal(AdminStatus.Expired, desk.Ask(AdminRequest.Transfer(N2)));
    }

    [Theory]
    [InlineData(255, AdminStatus.Confirming)]
    [InlineData(256, AdminStatus.Expired)]
    internal void The_oldest_token_is_forgotten_when_too_many_are_outstanding(int later, AdminStatus expected)
    {
        var desk = new Desk(3);
        desk.Ask(AdminRequest.Transfer(N1));
        ulong oldest = desk.Token;
        for (int i = 0; i < later; i++)
        {
            desk.Token = 0;
            desk.Ask(AdminRequest.Transfer(N1));
        }

        desk.Token = oldest;
        Assert.Equal(expected, desk.Ask(AdminRequest.Transfer(N1)));
    }

    [Theory]
    [InlineData(1u, 0)]
    [InlineData(2u, 1)]
    public void A_join_with_a_members_id_is_rejected_and_is_reported_unless_the_id_is_the_leaders(uint number, int reports)
    {
        var desk = new Desk(3);
        Assert.Equal(AdminStatus.NumberTaken, desk.AskAroundOneRound(AdminRequest.JoinSelf(new NodeId(number), "other:1")));
        Assert.Equal(reports, desk.Events.OfType<JoinFailed>().Count());
    }

    /// <summary>n1 leads and serves admin requests. Each request carries the token of the previous response.</summary>
    private sealed class Desk
    {
        private readonly AdminRequestServer _server;

        public Desk(int nodes, int learners = 0)
        {
            Cluster = new Cluster(nodes, learners: learners);
            Raft = Cluster.Elect(1).Raft;
            RunHeartbeatRound();
            var network = new LoneNode();
            _server = new AdminRequestServer(
                Raft, new AddressBook(Raft, network, TimeSpan.FromMinutes(1)),
                new LeaderServices(Raft, default), new MessageSender(Raft, network), firstToken: 100);
        }

        public Cluster Cluster { get; }

        public RaftNode Raft { get; }

        public ulong Token { get; set; }

        public List<NodeEvent> Events { get; } = [];

        public AdminStatus Ask(AdminRequest request)
        {
            OrderResponse response = _server.Serve(new OrderRequest(1, Token, request), Cluster.Now);
            Token = response.Token;
            Events.AddRange(Raft.Effects.Events);
            Cluster[1].Pump();
            return response.Answer.Status;
        }

        public AdminStatus AskAroundOneRound(AdminRequest request)
        {
            Assert.Equal(AdminStatus.Confirming, Ask(request));
            RunHeartbeatRound();
            return Ask(request);
        }

        public void RunHeartbeatRound()
        {
            Cluster.RunHeartbeat(1);
            Cluster.Run();
        }
    }
}
