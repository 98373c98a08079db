using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>
/// Covers when and where the messages of an admin request are sent, and how the admin request ends (Z12). The leader responds to the first
/// message with a single-use token, and acts only on a later message that carries this token.
/// </summary>
public sealed class AdminRequestMessageTests
{
    private static readonly AdminRequest AdminRequest = AdminRequest.Transfer(N3);

    [Fact]
    public void A_request_without_a_token_is_retried_each_heartbeat_and_given_up_after_an_election_timeout()
    {
        var carrier = Carrier.Following();
        carrier.Add(deadlineMs: 9000);
        (NodeId, OrderRequest)[] first = [(N2, new OrderRequest(50, 0, AdminRequest))];
        Assert.Equal(first, carrier.Tick(0));
        Assert.Empty(carrier.Tick(99));
        Assert.Equal(first, carrier.Tick(1));
        Assert.Equal(Ms(100), carrier.Wait);
        Assert.Equal(first, carrier.Tick(850));
        Assert.Equal(Ms(50), carrier.Wait);
        carrier.Own.Follow(term: 2);
        Assert.Equal([(N2, new OrderRequest(51, 0, AdminRequest))], carrier.Tick(50));
    }

    [Fact]
    public void A_request_with_a_token_is_sent_once_and_may_have_acted_if_no_response_arrives()
    {
        var carrier = Carrier.Following();
        PendingAdminRequest request = carrier.Add(deadlineMs: 2050);
        carrier.Tick(0);
        carrier.Respond(N2, 50, AdminStatus.Confirming, token: 9);
        Assert.Equal(Ms(50), carrier.Wait);
        Assert.Equal([(N2, new OrderRequest(51, 9, AdminRequest))], carrier.Tick(50));
        Assert.Empty(carrier.Tick(999));
        carrier.Own.Receive(3, new Heartbeat(3, 0, 0));
        Assert.Equal([(N3, new OrderRequest(52, 0, AdminRequest))], carrier.Tick(1));
        Assert.Empty(carrier.Tick(1000));
        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.Confirming), MayHaveActed: true), request.Result);
        Assert.Null(carrier.Wait);
    }

    [Theory]
    [InlineData(9, AdminStatus.Begun, true)]
    [InlineData(9, AdminStatus.Expired, true)]
    [InlineData(9, AdminStatus.NoLeader, true)]
    [InlineData(9, AdminStatus.Busy, false)]
    [InlineData(0, AdminStatus.NoLeader, false)]
    internal void An_admin_request_may_have_acted_if_a_token_was_used_or_was_not_checked(ulong token, AdminStatus status, bool mayHaveActed)
    {
        var carrier = Carrier.Following();
        PendingAdminRequest request = carrier.Add(deadlineMs: 100);
        carrier.Tick(0);
        carrier.Respond(N2, 50, AdminStatus.Confirming, token);
        carrier.Tick(50);
        carrier.Respond(N2, 51, status, token: 10);
        carrier.Tick(50);
        Assert.Equal(new AdminResult(new AdminResponse(status), mayHaveActed), request.Result);
    }

    [Theory]
    [InlineData(2, 50, true)]
    [InlineData(2, 49, false)]
    [InlineData(3, 50, false)]
    public void Only_the_addressed_nodes_response_to_the_current_request_counts(uint from, ulong id, bool counts)
    {
        var carrier = Carrier.Following();
        PendingAdminRequest request = carrier.Add(deadlineMs: 9000);
        carrier.Tick(0);
        carrier.Respond(new NodeId(from), id, AdminStatus.Done);
        Assert.Equal(counts, request.Result is not null);
    }

    [Fact]
    public void An_admin_request_follows_a_hint_to_a_leader_that_is_not_a_known_member()
    {
        var carrier = Carrier.Following();
        carrier.Add(deadlineMs: 9000);
        carrier.Tick(0);
        carrier.Client.OnResponse(N2, new OrderResponse(50, 0, new AdminResponse(AdminStatus.NoLeader, N4, "hint:1")), carrier.Own.Now);
        Assert.Equal(["hint:1"], carrier.Own.Routes.Single(route => route.Peer == N4).Addresses);
        Assert.Equal(N4, Assert.Single(carrier.Tick(50)).To);
        int changes = carrier.Own.RouteChanges;
        carrier.Respond(N4, 51, AdminStatus.NoLeader);
        Assert.Equal(changes, carrier.Own.RouteChanges);
    }

    [Fact]
    public void Without_a_recent_leader_each_node_of_log_and_file_is_asked_in_turn()
    {
        var carrier = new Carrier(new ScriptedRaft("2 4", listed: "2 3").Follow(term: 2));
        carrier.Add(deadlineMs: 9000);
        Assert.Equal([N2, N3, N4, N2], Enumerable.Range(0, 4).Select(_ => Assert.Single(carrier.Tick(1000)).To).ToArray());
    }

    [Fact]
    public void A_node_that_has_just_started_and_knows_no_leader_asks_a_member()
    {
        var n1 = new ScriptedRaft("2 3", directory: StampOf(1) with { ProtectsMs = 5000 });
        var carrier = new Carrier(n1);
        carrier.Add(deadlineMs: 9000);
        Assert.Equal(N2, Assert.Single(carrier.Tick(0)).To);
    }

    [Theory]
    [InlineData("2 3", "1l 2", false, true)]
    [InlineData("2 3", "1l 2", true, false)]
    [InlineData("2 3", "1 2", false, false)]
    [InlineData("1 2 3", "1l 2", false, false)]
    public void A_node_asks_to_join_if_its_file_lists_it_as_a_learner_and_it_has_neither_a_vote_nor_a_leader(
        string members, string listed, bool hasLeader, bool asks)
    {
        var carrier = new Carrier(new ScriptedRaft(members, listed));
        if (hasLeader) carrier.Own.Follow(term: 2);
        Assert.Equal(asks, carrier.Wait is not null);
        carrier.Tick(0);
        Assert.Equal(asks ? [AdminRequest.JoinSelf(N1, "n1:1")] : [], carrier.Tick(50).Select(sent => sent.Message.Order));
    }

    [Theory]
    [InlineData(AdminStatus.Done, 0)]
    [InlineData(AdminStatus.WasRemoved, 1)]
    internal void After_a_final_response_a_node_waits_four_election_timeouts_to_ask_again_and_reports_a_rejection(AdminStatus status, int reports)
    {
        var carrier = new Carrier(new ScriptedRaft("new 1l 2"));
        carrier.Tick(0);
        carrier.Respond(N2, Assert.Single(carrier.Tick(50)).Message.Id, status);
        Assert.Equal(reports, carrier.Own.EventsOf<JoinFailed>().Count);
        Assert.Equal(Ms(8000), carrier.Wait);
        carrier.Tick(7999);
        Assert.Equal(Ms(1), carrier.Wait);
        carrier.Tick(1);
        Assert.Equal(Ms(50), carrier.Wait);
    }

    [Theory]
    [InlineData("new 1l 2", false, 1)]
    [InlineData("new 1l 2", true, 0)]
    [InlineData("1l 2", false, 0)]
    public void An_attempt_to_join_that_times_out_is_reported_by_a_node_that_has_neither_a_cluster_nor_a_leader(string members, bool hasLeader, int reports)
    {
        var carrier = new Carrier(new ScriptedRaft(members));
        carrier.Tick(0);
        carrier.Own.Pass(Ms(8000));
        if (hasLeader) carrier.Own.Follow(term: 2);
        carrier.Tick(0);
        Assert.Equal(reports, carrier.Own.EventsOf<JoinFailed>().Count);
        Assert.Equal(hasLeader ? null : Ms(100), carrier.Wait);
    }

    [Fact]
    public void The_rejection_of_an_operators_request_is_not_reported_as_a_failure_to_join()
    {
        var carrier = Carrier.Following();
        carrier.Add(deadlineMs: 9000);
        carrier.Tick(0);
        carrier.Respond(N2, 50, AdminStatus.NotMember);
        Assert.Empty(carrier.Own.EventsOf<JoinFailed>());
    }

    [Fact]
    public void A_response_after_the_deadline_does_not_keep_the_admin_request_pending()
    {
        var carrier = Carrier.Following();
        PendingAdminRequest request = carrier.Add(deadlineMs: 500);
        carrier.Tick(0);
        carrier.Own.Pass(Ms(600));
        carrier.Respond(N2, 50, AdminStatus.Confirming, token: 9);
        Assert.Empty(carrier.Tick(0));
        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.Confirming), MayHaveActed: false), request.Result);
        Assert.Null(carrier.Wait);
    }

    private sealed class Carrier
    {
        public Carrier(ScriptedRaft own)
        {
            Own = own;
            var addresses = new AddressBook(own.Raft, own, nonMemberRetention: Ms(20_000));
            var sender = new MessageSender(own.Raft, own);
            var server = new AdminRequestServer(own.Raft, addresses, new LeaderServices(own.Raft, default), sender, 0);
            Client = new AdminRequestClient(own.Raft, ScriptedRaft.Options, addresses, (_, request, now) => server.Serve(request, now), sender, firstId: 50);
        }

        public ScriptedRaft Own { get; }

        public AdminRequestClient Client { get; }

        public TimeSpan? Wait => Client.NextDeadline - Own.Now;

        public static Carrier Following() => new(new ScriptedRaft("1 2 3").Follow(term: 2));

        public PendingAdminRequest Add(int deadlineMs) => Client.Add(new PendingAdminRequest(AdminRequest, Own.Now + Ms(deadlineMs)));

        public List<(NodeId To, OrderRequest Message)> Tick(int afterMs)
        {
            Own.Pass(Ms(afterMs));
            Client.Tick(Own.Now);
            return Own.Take<OrderRequest>();
        }

        public void Respond(NodeId from, ulong id, AdminStatus status, ulong token = 0) =>
            Client.OnResponse(from, new OrderResponse(id, token, new AdminResponse(status)), Own.Now);
    }
}
