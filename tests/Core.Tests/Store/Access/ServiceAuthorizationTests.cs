using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.StateMachine.Access;

/// <summary>Replicas apply one log with authentication enabled. The user ada has the role "guest", which initially has no permissions.</summary>
public sealed class ServiceAuthorizationTests
{
    private const string Book = "book", Guest = "guest", Denied = nameof(AccessCheckResult.Denied);

    private readonly List<(Applier Applier, GuestBook Service)> _replicas = [NewReplica(), NewReplica()];
    private readonly CallerMark _ada, _root;
    private FeatureLevel _level = FeatureLevel.Third;

    public ServiceAuthorizationTests()
    {
        AccessCommand[] setup =
        [
            .. RootAccount.EnablingCommands, new(AccessAction.AddUser, "ada"),
            new(AccessAction.AddRole, Role: Guest), new(AccessAction.GrantRole, "ada", Guest),
        ];
        foreach (AccessCommand command in setup) Assert.Equal(AccessStatus.Ok, Change(command));
        (_ada, _root) = (new(CallerKind.User, State.FindUser("ada")!.LoginId), new(CallerKind.User, State.FindUser("root")!.LoginId));
        _level = FeatureLevel.Fourth;
    }

    private AccessState State => _replicas[0].Applier.Access.State;

    private UserPermissions AdasPermissions => State.PermissionsOf(_ada)!;

    [Fact]
    public void A_command_knows_the_name_of_its_caller()
    {
        Grant(ServiceAccess.Commands);
        Assert.Equal(["ada", "root", "no user"], [Call(_ada), Call(_root), Call(CallerMark.Trusted)]);
    }

    [Theory]
    [InlineData("permission")]
    [InlineData("kind")]
    [InlineData("role")]
    public void A_call_after_a_revocation_is_rejected_on_every_replica(string withdrawn)
    {
        Grant(ServiceAccess.All);
        Assert.Equal("ada", Call(_ada));
        AddReplicaFromSnapshot();
        Assert.Equal("ada", Call(_ada));

        Assert.Equal(AccessStatus.Ok, withdrawn switch
        {
            "permission" => Revoke(),
            "kind" => Grant(ServiceAccess.All & ~ServiceAccess.Commands),
            _ => Change(new(AccessAction.RevokeRole, "ada", Guest)),
        });

        Assert.Equal(Denied, Call(_ada));
        Assert.All(_replicas, replica => Assert.Equal(["ada", "ada"], replica.Service.State.Names));
    }

    /// <summary>A 0.4 leader admits the transaction to the log, but its replicas cannot read it. They deny such a command to all but root.</summary>
    [Fact]
    public void A_long_transaction_gets_the_reply_of_release_0_4_until_the_upgrade()
    {
        Change(new(AccessAction.GrantPermission, Role: Guest) { Keys = KeyRange.All, Access = KeyAccess.Write });
        var command = new StoreCommand.Transact(Txn.Do(Enumerable.Range(0, 200).Select(key => Txn.Put($"{key}", ""))));

        Assert.Equal(AccessCheckResult.Denied, AccessRejection.In(Send(_ada, command.Encode())));
        _level = FeatureLevel.Fifth;
        Assert.Equal(AccessCheckResult.Allowed, AccessRejection.In(Send(_ada, command.Encode())));
    }

    [Fact]
    public void A_call_without_valid_credentials_is_rejected()
    {
        Grant(ServiceAccess.All);
        Change(new(AccessAction.ChangePassword, "ada"));
        Assert.All([Call(default), Call(_ada)], outcome => Assert.Equal(nameof(AccessCheckResult.Unauthenticated), outcome));
    }

    [Fact]
    public void Permissions_on_keys_and_on_services_neither_imply_nor_replace_each_other()
    {
        var onAllKeys = new AccessCommand(AccessAction.GrantPermission, Role: Guest) { Keys = KeyRange.All, Access = KeyAccess.ReadWrite };
        Change(onAllKeys);
        Assert.Equal(Denied, Call(_ada));
        Assert.All(Enum.GetValues<ServiceAccess>(), access => Assert.False(AdasPermissions.MayUse(Book, access, "")));

        Grant(ServiceAccess.All);
        Assert.True(AdasPermissions.MayRead(KeyRange.All));
        Change(onAllKeys with { Action = AccessAction.RevokePermission });
        Assert.False(AdasPermissions.MayRead("book"u8));
        Assert.Equal("ada", Call(_ada));
    }

    [Fact]
    public void A_permission_on_one_message_covers_only_that_message_of_that_service_and_ignores_its_case()
    {
        Grant(ServiceAccess.Commands, "SIGN");
        Assert.Equal(["ada", Denied, Denied, Denied], [Call(_ada), Call(_ada, nameof(Wipe)), Call(_ada, message: ""), Call(_ada, service: "Book")]);
        Assert.True(AdasPermissions.MayUse(Book, ServiceAccess.Commands, ""));
        Assert.False(AdasPermissions.MayUse(Book, ServiceAccess.Queries, nameof(Sign)));

        Assert.Equal([AccessStatus.PermissionNotGranted, AccessStatus.Ok], [Revoke(), Revoke("sign")]);
        Assert.Equal(Denied, Call(_ada));
    }

    [Fact]
    public void No_user_may_send_the_commands_that_are_reserved_for_nodes()
    {
        Grant(ServiceAccess.All);
        ServiceCommand[] ofNodes =
        [
            new ServiceCommand.Call(nameof(Sign), "", "{}"u8.ToArray(), IsRemote: false), new ServiceCommand.Fire(), new ServiceCommand.Configure(1, []),
            new ServiceCommand.Handled("Mailer:Signed", 1), new ServiceCommand.RemoveHandler("Mailer:Signed"),
        ];
        foreach (CommandBuffer command in ofNodes.Select(command => command.Encode(NamePrefix.Of(Book))))
        {
            Assert.False(AdasPermissions.MayRun(command.Span, leases: null));
            Assert.All([_ada, _root], user => Assert.Equal(AccessCheckResult.Denied, AccessRejection.In(Send(user, command))));
            Assert.All([default, CallerMark.Trusted], node => Assert.Equal(ServiceStatus.Ok, ServiceReply.TryRead(Send(node, command))?.Status));
        }
    }

    /// <summary>A 0.3.0 leader admits whatever an upgraded follower forwards. That release treats an unknown action as invalid.</summary>
    [Fact]
    public void Below_its_feature_level_a_grant_is_invalid_and_changes_nothing()
    {
        _level = FeatureLevel.Third;
        AccessState before = State;
        CommandBuffer grant = new AccessCommand(AccessAction.GrantServicePermission, Role: Guest) { Service = new(Book, ServiceAccess.All) }.Encode();

        Assert.True(KeyValueReply.TryRead(Send(_root, grant), out KeyValueReply reply));
        Assert.Equal(KeyValueStatus.Invalid, reply.Status);
        Assert.Equal(AccessCheckResult.Denied, AccessRejection.In(Send(_ada, grant)));
        Assert.Same(before, State);
    }

    [Fact]
    public void Permissions_on_services_count_in_the_digest_and_leave_no_trace_when_they_are_revoked()
    {
        AccessState onKeys = After(State, new(AccessAction.GrantPermission, Role: Guest) { Keys = "k", Access = KeyAccess.Read });
        ServicePermission[] permissions =
            [new(Book, ServiceAccess.Commands), new(Book, ServiceAccess.Events), new(Book, ServiceAccess.Events, "Signed"), new("other", ServiceAccess.Events)];
        AccessState[] granted = [.. permissions.Select(given => After(onKeys, new(AccessAction.GrantServicePermission, Role: Guest) { Service = given }))];
        Assert.Distinct(granted.Append(onKeys).Select(state => state.DigestAt(FeatureLevel.Fourth)));

        AccessState revoked = After(granted[0], new(AccessAction.RevokeServicePermission, Role: Guest) { Service = new(Book, ServiceAccess.None) });
        Assert.Equal(onKeys.Bytes.ToArray(), revoked.Bytes.ToArray());
        Assert.Equal(onKeys.DigestAt(FeatureLevel.Fourth), revoked.DigestAt(FeatureLevel.Fourth));

        // The index is part of the state, so all changes get the same one.
        static AccessState After(AccessState state, AccessCommand command) => state.After(command, index: 100, out _);
    }

    [Fact]
    public void Permissions_on_services_count_against_the_limit_of_users_and_roles()
    {
        byte[] key = new byte[AccessFields.StateBytesMax - State.Bytes.Length - 10];
        AccessState full =
            State.After(new(AccessAction.GrantPermission, Role: Guest) { Keys = KeyRange.Key(key), Access = KeyAccess.Read }, 100, out AccessStatus first);
        _ = full.After(new(AccessAction.GrantServicePermission, Role: Guest) { Service = new(Book, ServiceAccess.All) }, 101, out AccessStatus second);
        Assert.Equal((AccessStatus.Ok, AccessStatus.Full), (first, second));
    }

    private static (Applier, GuestBook) NewReplica()
    {
        var service = new GuestBook();
        return (new Applier(new StateMachineSet(new KeyValueStore(), new NamedStateMachine(Book, service)), new()), service);
    }

    private void AddReplicaFromSnapshot()
    {
        (Applier copy, GuestBook service) = NewReplica();
        using SnapshotCapture capture = _replicas[0].Applier.Capture(level: _level);
        using SnapshotRestore restore = copy.BeginRestore();
        restore.BackupLevel = _level;
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece, out SnapshotSection section); piece.Clear())
            restore.Read(section, piece.WrittenSpan);
        copy.Restore(restore, capture.Last);
        _replicas.Add((copy, service));
    }

    private AccessStatus Grant(ServiceAccess access, string message = "") =>
        Change(new(AccessAction.GrantServicePermission, Role: Guest) { Service = new(Book, access, message) });

    private AccessStatus Revoke(string message = "") =>
        Change(new(AccessAction.RevokeServicePermission, Role: Guest) { Service = new(Book, ServiceAccess.None, message) });

    private AccessStatus Change(AccessCommand command) => (AccessStatus)StoreReply.TryRead(Send(CallerMark.Trusted, command.Encode()))!.Detail;

    /// <summary>Calls the service, and returns the reply or the access check result that rejected the call.</summary>
    private string Call(CallerMark caller, string message = nameof(Sign), string service = Book)
    {
        byte[] reply = Send(caller, new ServiceCommand.Call(message, "", "{}"u8.ToArray(), IsRemote: true).Encode(NamePrefix.Of(service)));
        return ServiceReply.TryRead(reply) is { } response ? JsonSerializer.Deserialize<string>(response.Text)! : AccessRejection.In(reply).ToString();
    }

    /// <summary>Applies a command on all replicas, and returns their common reply.</summary>
    private byte[] Send(CallerMark caller, CommandBuffer command)
    {
        ReadOnlyMemory<byte> payload = (caller == default ? command : caller.PrependTo(command.Span)).Fill(0, 0, 0);
        var entry = new Entry(new LogPosition(1, _replicas[0].Applier.AppliedIndex + 1), EntryKind.Command, payload)
        {
            Stamp = new EntryStamp(default, _level),
        };
        var replies = new List<byte[]>();
        foreach ((Applier applier, _) in _replicas)
        {
            applier.Apply(entry, out ReadOnlySpan<byte> reply);
            replies.Add(reply.ToArray());
            applier.Publish();
            Assert.Equal(replies[0], replies[^1]);
            Assert.Equal(_replicas[0].Applier.Digest, applier.Digest);
        }

        return replies[0];
    }

    public sealed record Sign : ICommand<string>;

    public sealed record Wipe : ICommand<string>;

    public sealed record Page(ImmutableList<string> Names);

    private sealed class GuestBook : ReplicatedService<Page>
    {
        public GuestBook()
            : base(new Page([]))
        {
            AddCommand<Sign, string>((page, _, context) => (new Page(page.Names.Add(context.Caller ?? "no user")), context.Caller ?? "no user")).Expose();
            AddCommand<Wipe, string>((_, _, _) => (new Page([]), "erased")).Expose();
        }
    }
}
