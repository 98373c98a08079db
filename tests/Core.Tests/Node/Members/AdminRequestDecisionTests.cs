using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>
/// Covers a leader's response to each admin request, based on what it knows about the nodes that the request needs (Z12). In a member list,
/// "l" marks a learner, "w" a witness, "p" a promotable member and "r" a read-only one. A node's "file" is its configured member list.
/// </summary>
public sealed class AdminRequestDecisionTests
{
    [Fact]
    public void A_node_that_does_not_lead_names_its_leader_while_it_is_in_contact_with_it()
    {
        var desk = new Desk(new ScriptedRaft("1 2 3").Follow(term: 2), AdminRequest.Transfer(N3));
        Assert.Equal(new AdminResponse(AdminStatus.NoLeader, N2, "n2:1"), desk.Ask());
        desk.Leader.Pass(ScriptedRaft.Options.ElectionTimeoutMin);
        Assert.Equal(new AdminResponse(AdminStatus.NoLeader), desk.Ask());
    }

    [Fact]
    public void Each_new_status_of_an_admin_request_is_reported_once()
    {
        var desk = new Desk("1 2 3", AdminRequest.Transfer(N3));
        desk.Ask();
        Assert.Equal(AdminStatus.Confirming, desk.Ask().Status);
        desk.Leader.RunHeartbeat(2);
        desk.Ask();
        desk.Ask();
        desk.Leader.ReceiveFrom(3);
        desk.Ask();
        desk.Ask();
        Assert.Equal([AdminStatus.NotHeard, AdminStatus.Begun, AdminStatus.Busy],
            desk.Leader.EventsOf<AdminRequestHandled>().Select(reported => reported.Answer.Status));
        Assert.Equal(N3, desk.Leader.Raft.TransferTarget);
        Assert.Empty(desk.Leader.Take<JoinProbe>());
    }

    [Theory]
    [InlineData(1, AdminStatus.Done)]
    [InlineData(2, AdminStatus.Begun)]
    [InlineData(3, AdminStatus.Witness)]
    [InlineData(4, AdminStatus.NotVoter)]
    [InlineData(5, AdminStatus.NotCaughtUp)]
    [InlineData(6, AdminStatus.NotHeard)]
    [InlineData(7, AdminStatus.NotMember)]
    internal void Leadership_is_handed_only_to_a_voter_with_data_that_counts_and_responds(uint id, AdminStatus status)
    {
        var desk = new Desk("1 2 3w 4l 5 6", AdminRequest.Transfer(new NodeId(id)));
        desk.Leader.ReceiveRecoveryNotice(5);
        Assert.Equal(new AdminResponse(status, new NodeId(id)), desk.Confirm(2, 3, 4));
        Assert.Empty(desk.Leader.EventsOf<JoinFailed>());
    }

    [Theory]
    [InlineData("1 2 3w", 1, 2, AdminStatus.Begun)]
    [InlineData("1 2 3w", 1, 3, AdminStatus.Busy)]
    [InlineData("1 2l 3w", 1, 3, AdminStatus.LastVoter)]
    [InlineData("1 2 3w", 2, 2, AdminStatus.Done)]
    internal void A_leader_steps_down_for_another_server_that_responds(string members, uint named, uint responding, AdminStatus status) =>
        Assert.Equal(status, new Desk(members, AdminRequest.StepDown(new NodeId(named))).Confirm(responding).Status);

    [Theory]
    [InlineData(2, AdminStatus.Done)]
    [InlineData(3, AdminStatus.ReadOnly)]
    [InlineData(4, AdminStatus.Begun)]
    [InlineData(5, AdminStatus.NotCaughtUp)]
    [InlineData(6, AdminStatus.NotHeard)]
    [InlineData(7, AdminStatus.NotJoined)]
    internal void A_learner_is_promoted_if_it_may_vote_responds_and_has_caught_up(uint id, AdminStatus status)
    {
        var desk = new Desk("1 2 3lr 4l 5l 6l", AdminRequest.Change([new NodeId(id)], []));
        desk.Leader.Propose(3);
        desk.Leader.Pass(ScriptedRaft.Options.ElectionTimeoutMin);
        desk.Leader.Acknowledge(2, 3, 4, 6);
        Assert.Equal(status, desk.Confirm(2, 3, 4, 5).Status);
        Assert.Equal(status == AdminStatus.Begun ? 1 : 0, desk.Leader.EventsOf<ChangeProposed>().Count);
    }

    [Theory]
    [InlineData("1 2 3", new uint[] { 3 }, AdminStatus.Begun, "n1 n2")]
    [InlineData("1 2 3", new uint[] { 2 }, AdminStatus.NoQuorum, "n1 n2 n3")]
    [InlineData("1 2 3", new uint[] { 3, 4 }, AdminStatus.NotMember, "n1 n2 n3")]
    [InlineData("1 2 4!", new uint[] { 4 }, AdminStatus.Done, "n1 n2")]
    [InlineData("1 2", new uint[] { 1, 2 }, AdminStatus.LastVoter, "n1 n2")]
    [InlineData("1 2", new uint[] { 1 }, AdminStatus.Begun, "n1 n2")]
    internal void Members_are_removed_if_a_quorum_of_the_rest_responds_and_a_leader_hands_over_first(
        string members, uint[] ids, AdminStatus status, string after)
    {
        var desk = new Desk(members, AdminRequest.Change([], ids.Select(id => new NodeId(id))));
        Assert.Equal((status, after), (desk.Confirm(2).Status, desk.Leader.Raft.Membership.ToString()));
    }

    [Fact]
    public void A_change_waits_if_the_quorum_that_confirmed_the_request_has_fallen_silent_since()
    {
        var desk = new Desk("1 2 3", AdminRequest.Change([], [N3]));
        desk.Ask();
        desk.Leader.RunHeartbeat(2);
        desk.Leader.Pass(ScriptedRaft.Options.ElectionTimeoutMax);
        Assert.Equal(AdminStatus.NoQuorum, desk.Ask().Status);
    }

    [Theory]
    [InlineData(2, null, AdminStatus.Done)]
    [InlineData(3, null, AdminStatus.NotHeard)]
    [InlineData(3, "n3:1", AdminStatus.Done)]
    [InlineData(4, "n3:1", AdminStatus.AddressTaken)]
    internal void A_member_has_joined_if_it_is_at_the_requested_address_or_responds_when_no_address_is_requested(
        uint id, string? address, AdminStatus status) =>
        Assert.Equal(status, new Desk("1 2 3", AdminRequest.Join(new NodeId(id), address)).Confirm(2).Status);

    [Theory]
    [InlineData(false, false, false, MemberAttributes.None)]
    [InlineData(true, true, false, MemberAttributes.ReadOnly)]
    [InlineData(false, true, true, MemberAttributes.Promotable | MemberAttributes.Witness)]
    internal void A_node_joins_with_the_attributes_that_it_reports_once_it_has_responded_to_a_probe_and_is_connected_at_its_address(
        bool isReadOnly, bool isPromotable, bool isWitness, MemberAttributes attributes)
    {
        var desk = new Desk("1 2 3a", AdminRequest.Join(N4, null));
        Assert.Equal(new AdminResponse(AdminStatus.NotHeard, N4), desk.Confirm(2));
        desk.RespondToProbe(StampOf(4), new JoinProbe(0, "new:1", isReadOnly, isPromotable, isWitness));
        Assert.Equal(new AdminResponse(AdminStatus.NotHeard, N4, "new:1"), desk.Ask());
        desk.Leader.Connections[N4] = "new:1";
        Assert.Equal(AdminStatus.Begun, desk.Ask().Status);
        Assert.Equal(new Member(N4, MembershipRole.Learner, Attributes: attributes, Address: "new:1"), desk.Leader.Raft.Membership.Find(N4));
    }

    [Theory]
    [InlineData(4, "other:1", false, AdminStatus.OtherAddress)]
    [InlineData(3, "other:1", false, AdminStatus.NumberTaken)]
    [InlineData(3, "new:1", true, AdminStatus.NumberTaken)]
    [InlineData(3, "new:1", false, AdminStatus.Begun)]
    internal void A_node_is_probed_at_the_requested_address_and_must_confirm_that_address_and_a_member_also_its_directory(
        uint id, string reported, bool isWiped, AdminStatus status)
    {
        var node = new NodeId(id);
        var desk = new Desk("1 2 3", AdminRequest.Join(node, "new:1"));
        desk.Confirm(2);
        Assert.Contains("new:1", desk.Leader.Routes.Single(route => route.Peer == node).Addresses);
        desk.Leader.Connections[node] = "new:1";
        desk.RespondToProbe(isWiped ? Wiped : StampOf(id), new JoinProbe(0, reported));
        Assert.Equal(status, desk.Ask().Status);
        Assert.Equal("n1 n2 n3", desk.Leader.Raft.Membership.ToString());
        Assert.Equal(status == AdminStatus.Begun ? "new:1" : "n3:1", desk.Leader.Raft.Membership.FindOrDefault(N3).Address);
    }

    [Theory]
    [InlineData("1a 2", null, 2)]
    [InlineData("1a 2w", "n1:1", 0)]
    public void A_leader_hands_over_so_that_another_node_can_probe_its_new_address_unless_it_is_the_only_server(string members, string? address, uint successor)
    {
        var desk = new Desk(new ScriptedRaft(members, listed: "1 2").Lead(), AdminRequest.Join(N1, "n1:1"));
        Assert.Equal(AdminStatus.Begun, desk.Confirm(2).Status);
        Assert.Equal((address, successor), (desk.Leader.Raft.Membership.FindOrDefault(N1).Address, desk.Leader.Raft.TransferTarget.Value));
    }

    [Fact]
    public void A_leader_whose_file_gives_no_address_does_not_probe_itself()
    {
        var desk = new Desk("1a 2", AdminRequest.Join(N1, "new:1"));
        Assert.Equal(AdminStatus.NotHeard, desk.Confirm(2).Status);
        Assert.Empty(desk.Leader.Take<JoinProbe>());
    }

    [Theory]
    [InlineData(1, "new:1", AdminStatus.NumberTaken, false)]
    [InlineData(2, "new:1", AdminStatus.NumberTaken, true)]
    [InlineData(2, "n2:1", AdminStatus.Done, false)]
    [InlineData(3, "new:1", AdminStatus.WasRemoved, true)]
    [InlineData(4, "new:1", AdminStatus.NotHeard, false)]
    internal void A_node_neither_moves_a_member_nor_rejoins_by_itself_and_the_leader_reports_the_attempt(
        uint id, string address, AdminStatus status, bool isReported)
    {
        var desk = new Desk("1 2 3!", AdminRequest.JoinSelf(new NodeId(id), address));
        if (id > 1) desk.Leader.Admits(id, Wiped, MessageKind.OrderRequest);
        Assert.Equal(status, desk.Confirm(2).Status);
        Assert.Equal(isReported ? 1 : 0, desk.Leader.EventsOf<JoinFailed>().Count);
        Assert.Equal(status == AdminStatus.WasRemoved ? 1 : 0, desk.Leader.Take<IdentityNotice>().Count);
    }

    [Theory]
    [InlineData("1 2", false, false, true, false)]
    [InlineData("1 2", true, false, true, true)]
    [InlineData("1l 2", false, false, false, false)]
    [InlineData("1lr 2", false, true, false, false)]
    [InlineData("1lpw 2", false, false, true, true)]
    public void A_probe_response_has_the_attributes_from_the_file_and_marks_a_node_without_data_as_a_witness(
        string listed, bool lacksData, bool isReadOnly, bool isPromotable, bool isWitness)
    {
        var n1 = new ScriptedRaft("2 3", listed, log: [Noop(1, 1) with { Kind = lacksData ? EntryKind.Omitted : EntryKind.Noop }]);
        new Desk(n1, AdminRequest.Transfer(N2)).Server.OnProbe(N2, new JoinProbe(7));
        Assert.Equal([(N2, new JoinProbe(7, "n1:1", isReadOnly, isPromotable, isWitness))], n1.Take<JoinProbe>());
    }

    /// <summary>Sends one admin request to n1 repeatedly, each time with the token of the previous response.</summary>
    private sealed class Desk
    {
        private readonly AdminRequest _request;
        private ulong _token;

        public Desk(string members, AdminRequest request)
            : this(new ScriptedRaft(members).Lead(), request)
        {
        }

        public Desk(ScriptedRaft leader, AdminRequest request)
        {
            (Leader, _request) = (leader, request);
            var addresses = new AddressBook(leader.Raft, leader, nonMemberRetention: Ms(20_000));
            addresses.Refresh(leader.Now);
            Server = new AdminRequestServer(leader.Raft, addresses, new LeaderServices(leader.Raft, default),
                new MessageSender(leader.Raft, leader), firstToken: 100);
        }

        public ScriptedRaft Leader { get; }

        public AdminRequestServer Server { get; }

        public AdminResponse Ask()
        {
            OrderResponse response = Server.Serve(new OrderRequest(1, _token, _request), Leader.Now);
            Leader.Pump();
            _token = response.Token;
            Assert.Equal(response.Answer.IsFinal || response.Answer.Status == AdminStatus.NoLeader, _token == 0);
            return response.Answer;
        }

        /// <summary>Returns the first decision, after these peers have responded to the round that follows the request.</summary>
        public AdminResponse Confirm(params ReadOnlySpan<uint> responding)
        {
            Assert.Equal(AdminStatus.Confirming, Ask().Status);
            Leader.RunHeartbeat(responding);
            return Ask();
        }

        public void RespondToProbe(DirectoryStamp stamp, JoinProbe reply)
        {
            (NodeId to, JoinProbe probe) = Assert.Single(Leader.Take<JoinProbe>());
            Assert.Equal(_request.Node, to);
            Leader.Admits(to.Value, stamp, MessageKind.JoinProbe);
            Server.OnProbe(to, reply with { Id = probe.Id });
        }
    }
}
