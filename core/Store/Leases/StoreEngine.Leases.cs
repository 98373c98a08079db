using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <content>Leases. Only the log decides that one has ended, so a renewal that precedes that entry always counts.</content>
internal sealed partial class StoreEngine
{
    /// <summary>Leases and keys that one entry ends, beyond the first lease. Other writes get their turn between two such entries.</summary>
    public static int ExpiriesMax(StepLimits limits) => limits.Of(StepLimit.Expiries, 200);

    /// <summary>The last entry that ended leases could not end all. Not replicated: it only paces the leader.</summary>
    public bool HasLeftExpiredLeases { get; private set; }

    /// <summary>Stamps are cut to whole milliseconds, so a lease lives through the millisecond of its deadline.</summary>
    private bool HasExpiredLease => Leases.Earliest?.DeadlineMs < _header.Clock.NowMs;

    private StoreReply Grant(StoreCommand.Grant grant, in ApplyContext context)
    {
        if (Leases.Find(grant.Id) is not null) return Refused(StoreStatus.LeaseExists, grant.Id);

        // Below feature level 0.3 a replica may run 0.2.0, which also counts the lease of each key with a time to live.
        int counted = context.Level >= FeatureLevel.Third ? Leases.GrantedCount : Leases.Count;
        if (counted >= StoreLimits.LeasesMax) return Refused(StoreStatus.TooManyLeases);
        string owner = context.Level >= FeatureLevel.Fifth ? context.Caller ?? "" : "";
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

    /// <returns>How many keys it had.</returns>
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
