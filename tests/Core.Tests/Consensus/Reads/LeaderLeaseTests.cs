using DEngine.Core.Reads;

namespace DEngine.Core.Tests.Reads;

public sealed class LeaderLeaseTests
{
    private readonly LeaderLease _lease = new();

    [Fact]
    public void A_lease_ends_at_the_time_of_its_latest_confirmation()
    {
        _lease.Renew(1, At(10));
        _lease.Renew(2, At(20));
        _lease.Renew(1, At(10));
        Assert.Equal(At(20), _lease.Until);
    }

    /// <summary>Thesis §6.4.1: a transfer bypasses the leader protection that leases depend on.</summary>
    [Fact]
    public void A_forfeited_lease_is_not_renewed()
    {
        _lease.Renew(1, At(10));
        _lease.Forfeit();
        _lease.Renew(2, At(20));
        Assert.Null(_lease.Until);
    }

    [Fact]
    public void A_confirmation_by_the_old_voters_renews_no_lease_of_the_new_ones()
    {
        _lease.Renew(1, At(10));
        _lease.Revoke(roundMin: 3);
        _lease.Renew(2, At(20));
        Assert.Null(_lease.Until);
        _lease.Renew(3, At(30));
        Assert.Equal(At(30), _lease.Until);
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
