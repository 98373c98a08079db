using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <content>The lease commands. A lease ends only through a log entry, so a renewal that precedes that entry always takes effect.</content>
internal sealed partial class StoreEngine
{
    /// <summary>
    /// Returns the number of removed leases and keys after which one entry expires no further lease. Other writes can run between two such entries.
    /// </summary>
    public static int ExpiriesMax(StepLimits limits) => limits.Of(StepLimit.Expiries, 200);

    /// <summary>Whether the last entry that expired leases left some expired ones for later. It only paces the leader, and is not replicated.</summary>
    public bool HasLeftExpiredLeases { get; private set; }

    /// <summary>
    /// Whether any lease has expired. Timestamps are truncated to milliseconds, so a lease is still alive during the millisecond of its deadline.
    /// </summary>
    private bool HasExpiredLease => Leases.Earliest?.DeadlineMs < _header.Clock.NowMs;

    private StoreReply Grant(StoreCommand.Grant grant, in ApplyContext context)
    {
        if (Leases.Find(grant.Id) is not null) return Rejected(StoreStatus.LeaseExists, grant.Id);

        // Below feature level 0.3 a replica may run 0.2.0, which also counts the lease of each key with a time to live.
        int counted = context.Rules.LimitsOnlyGrantedLeases ? Leases.GrantedCount : Leases.Count;
        if (counted >= StoreLimits.LeasesMax) return Rejected(StoreStatus.TooManyLeases);
        string owner = context.Rules.LeasesHaveOwners ? context.Caller ?? "" : "";
        return Done(AddLease(grant.Id != 0 ? grant.Id : Leases.NewId(context, step: 0), grant.TimeToLiveMs, isImplicit: false, owner));
    }

    private long AddLease(long id, long timeToLiveMs, bool isImplicit, string owner = "")
    {
        Leases.Set(new LeaseRecord(id, timeToLiveMs, _header.Clock.NowMs + timeToLiveMs, isImplicit) { Owner = owner });
        return id;
    }

    private long Renew(long id)
    {
        if (Leases.Find(id) is not { } lease) return 0;
        Leases.Set(lease with { DeadlineMs = _header.Clock.NowMs + lease.TimeToLiveMs });
        return lease.TimeToLiveMs;
    }

    /// <returns>The number of keys that the lease had.</returns>
    private int End(LeaseRecord lease)
    {
        Leases.Remove(lease);
        Work += 1 + lease.Keys.Count;
        foreach (byte[] key in lease.Keys) Keys.Delete(key, _lastApplied, step: 0);
        if (!lease.Keys.IsEmpty) OnChanged();
        return lease.Keys.Count;
    }

    private void EndExpiredLeases()
    {
        for (int ended = 0; ended < ExpiriesMax(Limits) && HasExpiredLease;) ended += 1 + End(Leases.Earliest!);
        HasLeftExpiredLeases = HasExpiredLease;
    }
}
