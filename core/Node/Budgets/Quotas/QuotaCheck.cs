using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Core.Writes;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.Quotas;

/// <summary>
/// Rejects writes that would exceed a quota of bytes, keys or leases, or their owner's share of the leases, before they enter the log (V6). A command is
/// rejected permanently only if it does not fit into the applied state. If the outcome depends on the writes in flight, its session retries it.
/// </summary>
internal sealed class QuotaCheck(RaftNode raft, Applier applier, MemoryBudgetCheck memory, StoreMaintenance? store) : IWriteCheck
{
    private WritesInFlight? _inFlight;

    /// <summary>An upper bound on the index of every quota change that this node has proposed.</summary>
    private long _changeIndex;

    /// <summary>
    /// Whether this leader has applied an entry of its own term. Until then, it may not have applied a deletion or a quota that the previous leader
    /// acknowledged.
    /// </summary>
    private bool HasCaughtUp => applier.Applied.Term == raft.Term;

    private bool MayBeChanging => applier.AppliedIndex < _changeIndex || !HasCaughtUp;

    /// <summary>
    /// Checks a write against the quotas. This is the last check, so a write that it accepts becomes the next entry. It returns no cost, because
    /// <see cref="WritesInFlight"/> reads the log instead.
    /// </summary>
    public WriteCheckResult Check(in Write write, TimeSpan now)
    {
        if (!write.Command.HasEnvelope || write.IsForNamedMachine || store?.Engine is not { } engine) return default;
        ReadOnlySpan<byte> command = write.Command.Body;
        if (QuotaCommand.IsIn(command))
        {
            _changeIndex = raft.Log.LastIndex + 1;
            return default;
        }

        Rejection? rejection = StoreCommand.IsGrant(command) ? RejectionOfGrant(write.Command.Caller, engine)
            : !engine.Quotas.Table.Prefixes.IsEmpty || MayBeChanging ? RejectionOfPuts(command, engine)
            : null;
        return rejection is null || applier.HasApplied(write.Command.Envelope) ? null : rejection;
    }

    /// <summary>Continues counting the usage of prefixes. Call it at the end of a pass, on every node.</summary>
    public void Tick()
    {
        if (store?.Engine is not { } engine) return;
        if (engine.Quotas.CountMore() > 0) _inFlight?.OnCounted();

        // The tracker must not keep alive a state that a snapshot has replaced.
        if (_inFlight?.IsOf(engine, raft.Term) == false) _inFlight = null;
    }

    private static Rejection Undecided(string name) => new(CommandStatus.Overloaded, RejectionCause.QuotaUndecided) { Subject = name };

    private WritesInFlight InFlight(StoreEngine engine)
    {
        if (_inFlight?.IsOf(engine, raft.Term) != true) _inFlight = new WritesInFlight(applier, raft.Log, engine, raft.Term);
        _inFlight.Update();
        return _inFlight;
    }

    private Rejection? RejectionOfPuts(ReadOnlySpan<byte> command, StoreEngine engine)
    {
        if (MayBeChanging && new PrefixGrowth(InFlight(engine).Changing, engine).Add(command).ByPrefix.Keys.FirstOrDefault() is { } changing)
            return Undecided(changing.Quota.Name);
        foreach ((PrefixQuota prefix, (long keys, long bytes)) in new PrefixGrowth(engine.Quotas.Table, engine).Add(command).ByPrefix)
        {
            if (keys == 0 && bytes == 0) continue;
            (Quota quota, PrefixUsage use) = prefix;
            (long Keys, long Bytes) coming = InFlight(engine).GrowthOf(prefix);
            Rejection? rejection = CheckLimit(RejectionCause.KeysQuota, quota.Name, quota.Keys, use.Keys, coming.Keys, keys)
                ?? CheckLimit(RejectionCause.BytesQuota, quota.Name, quota.Bytes, use.Bytes, coming.Bytes, bytes);
            if (rejection is not null) return rejection;
        }

        return null;
    }

    private Rejection? RejectionOfGrant(CallerMark caller, StoreEngine engine)
    {
        // A caller's credentials are identified by the index of an entry, which the caller's node may have applied before this node has.
        if (caller.LoginId > applier.AppliedIndex && caller.LoginId <= raft.Log.LastIndex) return Rejection.LeaderCatchingUp;
        string owner = applier.Access.State.FindUserByLoginId(caller.LoginId)?.Name ?? "";
        WritesInFlight inFlight = InFlight(engine);
        if (inFlight.Changing.Users.ContainsKey(owner)) return Undecided(owner);
        (long held, long coming) = (engine.Leases.CountsByOwner.GetValueOrDefault(owner), inFlight.GrantsOf(owner));
        return CheckLimit(RejectionCause.LeaseQuota, owner, engine.Quotas.Table.Users.GetValueOrDefault(owner)?.Leases, held, coming, more: 1)
            ?? (!OwnerShare.IsUsedUp(held + coming, FreeLeases(owner, engine) - inFlight.GrantCount) ? null
                : new Rejection(CommandStatus.StorageFull, RejectionCause.LeaseShare) { Subject = owner, Amount = held + coming });
    }

    /// <summary>
    /// Returns the number of leases that can still be granted. Leases without an owner may reach <see cref="StoreLimits.LeasesMax"/>, because without
    /// authentication there is no other owner for whom to reserve a part of it.
    /// </summary>
    private long FreeLeases(string owner, StoreEngine engine) => Math.Min(
        owner.Length == 0 ? int.MaxValue : StoreLimits.LeasesMax - engine.Leases.GrantedCount,
        memory.RejectionThresholdBytes is > 0 and var limit ? (limit - memory.DataBytes) / StoreSize.LeaseBytes : int.MaxValue);

    private Rejection? CheckLimit(RejectionCause cause, string name, long? limit, long used, long coming, long more) =>
        limit is not { } most || more == 0 || used + coming + more <= most ? null
        : used + more > most && HasCaughtUp ? new Rejection(CommandStatus.StorageFull, cause) { Subject = name, Amount = used, Limit = most }
        : Undecided(name);
}
