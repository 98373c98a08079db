using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;
using DEngine.Protocol.Services;

namespace DEngine.Server.Tests.Fuzzing;

/// <summary>
/// Fuzz targets for commands. A command that throws when applied, or corrupts the next snapshot, would stop every node at every startup.
/// </summary>
internal static class StateTargets
{
    public static IEnumerable<byte[]> StoreSamples()
    {
        StoreCommand[] commands =
        [
            new StoreCommand.Transact(Txn.If(Txn.Lease("a").IsNot(2), Txn.Value(KeyRange.Prefix("b")).IsNot("x"))
                .Then(Txn.Put("a", "", new() { KeepValue = true }), Txn.Do(Txn.Delete(KeyRange.Between("b", "d"))))
                .Else(Txn.Put("b", "2", new() { TimeToLive = TimeSpan.FromSeconds(1) }), Txn.Get("a", new() { Revision = 3 }))),
            new StoreCommand.Grant(2, 5000), new StoreCommand.Renew([1, 2]),
            new StoreCommand.Revoke(1), new StoreCommand.Compact(4), new StoreCommand.Maintain(3, 100),
        ];
        KeyValueCommand swap = KeyValueCommand.CompareAndSwap("b"u8, "4"u8, "5"u8);
        byte[] bytes = new byte[swap.Size];
        _ = swap.Write(bytes);
        return [bytes, .. commands.Select(command => command.Encode().Span.ToArray())];
    }

    public static bool ApplyStoreCommand(byte[] input)
    {
        ApplyAndReload(input);
        return StoreCommand.TryRead(input) is not null || KeyValueCommand.TryRead(input, out _);
    }

    public static IEnumerable<byte[]> AccessSamples() => Enum.GetValues<AccessAction>().Select(action => new AccessCommand(action, SampleState.User, "jobs")
    {
        Password = SampleState.Password,
        Keys = KeyRange.Between("a", "d"),
        Access = KeyAccess.Read,
        Service = new("seats", ServiceAccess.Commands, "Hold"),
    }.Encode().Span.ToArray());

    public static bool ApplyAccessCommand(byte[] input)
    {
        ApplyAndReload(input);
        return AccessCommand.TryRead(input) is not null;
    }

    public static IEnumerable<byte[]> QuotaSamples()
    {
        Quota[] changes = [new(QuotaKind.User, SampleState.User)
        {
            RequestsPerSecond = 5,
            Leases = 2,
        }, new(QuotaKind.Prefix, "a") { Bytes = 100, Keys = 3 }, new(QuotaKind.Prefix, "")];
        return changes.Select(change => QuotaCommand.Encode(change).Span.ToArray());
    }

    public static bool ApplyQuotaCommand(byte[] input)
    {
        ApplyAndReload(input, FeatureLevel.Fifth);
        return QuotaCommand.TryRead(input) is not null;
    }

    public static IEnumerable<byte[]> MachineSamples() =>
    [
        new MachineControl.Check("orders", WithState: true).ToBytes(), new MachineControl.Skip("orders", 7).ToBytes(),
        new MachineControl.Result("orders", new NodeId(2), 7, new CheckResult(1, 2, 3)).ToBytes(), new MachineControl.Adopt("orders", new NodeId(2)).ToBytes(),
        new MachineControl.Cancel("orders", 7).ToBytes(), new MachineControl.CancelVote("orders", new NodeId(2), 8, HasFinished: false).ToBytes(),
    ];

    public static bool ParseMachineCommand(byte[] input) => MachineControl.TryRead(input) is not null;

    /// <summary>Applies the command as a user, whose permissions are looked up by the command's keys, and then as a trusted caller.</summary>
    private static void ApplyAndReload(byte[] command, FeatureLevel? level = null)
    {
        Applier applier = SampleState.Create();
        applier.Send(new CallerMark(CallerKind.User, applier.Access.State.FindUser(SampleState.User)!.LoginId), command, level);
        applier.Send(CallerMark.Trusted, command, level);

        // A command for an unregistered state machine halts that state machine. A node then takes no snapshot until it has looked for the state
        // machine's last state, so there is no snapshot to check.
        if (NamePrefix.IsIn(command) && MachineControl.TryRead(command) is null) return;
        Assert.Equal(applier.ComputeDigest(), SnapshotTargets.Restore(SnapshotTargets.PiecesOf(applier), applier.Applied).ComputeDigest());
    }
}
