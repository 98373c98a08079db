using DEngine.Core.Orders;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.AdminRequests;

/// <summary>The leader authorizes what a follower forwards, regardless of what that follower concluded about the caller (A1).</summary>
public sealed class CallerTests
{
    private readonly AddressedCluster _cluster = new(voters: 3);

    public CallerTests() => AddAdministrator();

    [Theory]
    [InlineData("nothing", AdminStatus.Done)]
    [InlineData("role", AdminStatus.Denied)]
    [InlineData("user", AdminStatus.Unauthenticated)]
    [InlineData("password", AdminStatus.Unauthenticated)]
    internal void An_admin_request_is_authorized_with_the_permissions_that_its_caller_has_at_the_leader(string withdrawn, AdminStatus expected)
    {
        CallerMark admin = MarkOf("admin");
        Apply(withdrawn switch
        {
            "role" => [new(AccessAction.RevokeRole, "admin", "root")],
            "user" => [new(AccessAction.DeleteUser, "admin")],
            "password" => [new(AccessAction.ChangePassword, "admin")],
            _ => [],
        });

        PendingAdminRequest request = _cluster[2].Node.SubmitOrder(AdminRequest.Change([], [new NodeId(3)]), _cluster.Now + TimeSpan.FromSeconds(5), admin);
        _cluster.Run(seconds: 3);

        Assert.Equal(expected, request.Result?.Answer.Status);
        Assert.Equal(expected != AdminStatus.Done, _cluster[1].Raft.Membership.IsMember(new NodeId(3)));
    }

    [Fact]
    public void An_administrator_who_removes_the_node_that_forwards_the_request_is_told_that_it_is_done()
    {
        PendingAdminRequest request =
            _cluster[2].Node.SubmitOrder(AdminRequest.Change([], [new NodeId(2)]), _cluster.Now + TimeSpan.FromSeconds(5), MarkOf("admin"));
        _cluster.Run(seconds: 3);

        Assert.False(_cluster[1].Raft.Membership.IsMember(new NodeId(2)));
        Assert.Equal(AdminStatus.Done, request.Result?.Answer.Status);
    }

    [Fact]
    public void A_removed_node_cannot_change_the_membership()
    {
        _cluster[2].IsCutOff = true;
        _cluster[3].Node.SubmitOrder(AdminRequest.Change([], [new NodeId(2)]), _cluster.Now + TimeSpan.FromSeconds(5), MarkOf("admin"));
        _cluster.Run(seconds: 1);
        _cluster[2].IsCutOff = false;

        PendingAdminRequest request = _cluster[2].Node.SubmitOrder(
            AdminRequest.Change([], [new NodeId(2), new NodeId(3)]), _cluster.Now + TimeSpan.FromSeconds(5), MarkOf("admin"));
        _cluster.Run(seconds: 3);

        Assert.Equal(new AdminResult(new AdminResponse(AdminStatus.Unchecked, new NodeId(2)), MayHaveActed: false), request.Result);
        Assert.True(_cluster[1].Raft.Membership.IsMember(new NodeId(3)));
    }

    [Fact]
    public void A_session_is_opened_for_a_user_and_for_a_node_but_not_for_an_unauthenticated_client()
    {
        int before = _cluster[1].Node.Sessions;
        Open(default);
        Open(new CallerMark(CallerKind.SessionOwner, LoginId: 1 << 20).ToArray());
        Assert.Equal(before, _cluster[1].Node.Sessions);
        Assert.DoesNotContain(CommandStatus.Applied, _cluster[2].Commands);

        Open((MarkOf("admin") with { Kind = CallerKind.SessionOwner }).ToArray());
        _cluster[3].Node.SubmitOperation(1, CallerMark.Trusted.PrependTo(new StoreCommand.Grant(0, 60_000).Encode().Span),
            _cluster.Now + TimeSpan.FromSeconds(5), _cluster.Now);
        _cluster.Run(seconds: 1);
        Assert.Equal(before + 2, _cluster[1].Node.Sessions);
        Assert.Equal([OperationOutcome.Applied], _cluster[3].Operations);

        void Open(ReadOnlyMemory<byte> owner)
        {
            _cluster[2].Node.SubmitCommand(1, EntryKind.RegisterSession, owner, _cluster.Now);
            _cluster.Run(seconds: 0.5);
        }
    }

    [Fact]
    public void A_node_that_has_not_caught_up_with_its_leader_decides_nothing_alone()
    {
        Assert.Null(_cluster[2].Node.Authentication.GetAuthoritativeUsers(hasCaughtUp: false, isReauthorizedByLeader: false));

        _cluster[2].IsCutOff = true;
        _cluster.Run(seconds: 5);
        Assert.NotNull(_cluster[2].Node.Authentication.GetAuthoritativeUsers(hasCaughtUp: false, isReauthorizedByLeader: false)?.FindUser("admin"));
    }

    private void AddAdministrator() =>
        Apply([.. RootAccount.EnablingCommands, new(AccessAction.AddUser, "admin"), new(AccessAction.GrantRole, "admin", "root")]);

    private CallerMark MarkOf(string user) => new(CallerKind.User, _cluster[1].Node.Access.State.FindUser(user)!.LoginId);

    private void Apply(AccessCommand[] commands)
    {
        foreach (AccessCommand command in commands) _cluster[1].Node.SubmitCommand(1, EntryKind.Command, RootAccount.PayloadOf(command), _cluster.Now);
        _cluster.Run(seconds: 0.5);
    }
}
