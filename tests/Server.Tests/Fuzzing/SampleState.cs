using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>A small replicated state with some of everything: keys, history, a lease, a session, users and roles.</summary>
internal static class SampleState
{
    public const string User = "worker";

    public static PasswordHash Password => new(1, new byte[PasswordHash.SaltBytes], new byte[PasswordHash.HashBytes]);

    public static Applier Empty() => new(new StateMachineSet(new KeyValueStore()), new Core.StateMachine.Sessions.SessionOptions());

    public static Applier Create()
    {
        Applier applier = Empty();
        applier.Apply(EntryKind.RegisterSession, default);
        CommandBuffer[] commands =
        [
            new StoreCommand.Grant(1, 60_000).Encode(),
            new StoreCommand.Transact(Txn.Do(Txn.Put("a", "1", new() { Lease = 1 }), Txn.Put("b", "2"), Txn.Put("c", "3"))).Encode(),
            new StoreCommand.Transact(Txn.Do(Txn.Put("b", "4"), Txn.Delete("c"))).Encode(),
            new AccessCommand(AccessAction.AddUser, "root").Encode(),
            new AccessCommand(AccessAction.GrantRole, "root", "root").Encode(),
            new AccessCommand(AccessAction.AddRole, Role: "jobs").Encode(),
            new AccessCommand(AccessAction.GrantPermission, Role: "jobs") { Keys = KeyRange.Between("a", "d"), Access = KeyAccess.ReadWrite }.Encode(),
            new AccessCommand(AccessAction.AddUser, User) { Password = Password }.Encode(),
            new AccessCommand(AccessAction.GrantRole, User, "jobs").Encode(),
            new AccessCommand(AccessAction.Enable).Encode(),
        ];
        foreach (CommandBuffer command in commands) applier.Send(CallerMark.Trusted, command.Span);
        return applier;
    }

    public static void Send(this Applier applier, CallerMark caller, ReadOnlySpan<byte> command, FeatureLevel? level = null) =>
        applier.Apply(EntryKind.Command, caller.Into(SessionEnvelope.WithoutSession(command)), level);

    private static void Apply(this Applier applier, EntryKind kind, ReadOnlyMemory<byte> payload, FeatureLevel? level = null)
    {
        long index = applier.AppliedIndex + 1;
        _ = applier.Apply(
            new Entry(new LogPosition(1, index), kind, payload, new EntryStamp(TimeSpan.FromSeconds(index), level ?? FeatureLevel.Second)), out _);
        applier.Publish();
    }
}
