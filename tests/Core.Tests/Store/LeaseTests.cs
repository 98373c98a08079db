using DEngine.Protocol.KeyValue;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

public sealed class LeaseTests
{
    private readonly StoreDriver _store = new();

    [Fact]
    public void Time_between_two_leaders_does_not_count_and_a_new_leader_does_not_restart_the_TTL()
    {
        _store.Do(Put("a", "", new() { TimeToLive = TimeSpan.FromSeconds(5) }));
        _store.AdvanceTime(2);
        _store.Term++;
        _store.AdvanceTime(600);
        _store.Reload();
        _store.AdvanceTime(2.9);
        Assert.Equal("a", _store.Keys());
        _store.AdvanceTime(0.2);
        Assert.Equal("", _store.Keys());
    }

    [Fact]
    public void A_leader_that_was_frozen_does_not_immediately_expire_leases()
    {
        _store.Do(Put("a", "", new() { TimeToLive = TimeSpan.FromSeconds(10) }));
        _store.AdvanceTime(3600);
        Assert.Equal("a", _store.Keys());
    }

    [Fact]
    public void A_renewal_that_precedes_the_expiry_in_the_log_counts_however_late_it_is()
    {
        long lease = _store.Apply(new StoreCommand.Grant(0, 1000)).Detail;
        _store.Do(Put("a", "", new() { Lease = lease }));
        _store.Time += TimeSpan.FromSeconds(2);
        Assert.Equal([1000, 0], _store.Apply(new StoreCommand.Renew([lease, 5])).Numbers);
        _store.AdvanceTime(0.9);
        Assert.Equal("a", _store.Keys());
    }

    [Fact]
    public void A_lease_ends_with_the_keys_that_it_still_has_in_one_revision()
    {
        var leased = new PutOptions { Lease = _store.Apply(new StoreCommand.Grant(-3, 1000)).Detail };
        _store.Do(Put("left", "", leased), Put("kept", "", leased), Put("b", "", leased));
        _store.Do(Put("left", ""), Put("kept", "2", new() { KeepLease = true }));
        Assert.Equal(StoreStatus.LeaseExists, _store.Apply(new StoreCommand.Grant(-3, 1000)).Status);
        StoreReply revoked = _store.Apply(new StoreCommand.Revoke(-3));
        Assert.Equal((2, "left", "b kept left"), (revoked.Detail, _store.Keys(), _store.Keys(options: new() { Revision = revoked.Index - 1 })));
    }

    [Fact]
    public void Repeated_puts_with_a_TTL_do_not_leak_leases()
    {
        for (int i = 0; i < 10; i++) _store.Do(Put("a", "", new() { TimeToLive = TimeSpan.FromHours(1) }));
        Assert.Single(_store.Root.Leases);
        _store.Do(Delete("a"));
        Assert.Empty(_store.Root.Leases);
    }
}
