using System.Text;
using static DEngine.Server.Tests.FrontEnds.Cases;

namespace DEngine.Server.Tests.FrontEnds;

[Collection(nameof(ThreeNodes))]
public sealed class LeaseCases(ThreeNodes cluster)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly string _prefix = $"{Fresh()}/";

    [Theory]
    [EachFrontEnd]
    public async Task A_lease_is_granted_shown_renewed_and_revoked_with_the_keys_that_are_still_on_it(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        LeaseInfo lease = await store.GrantLeaseAsync(Hour);
        PutOptions held = new() { Lease = lease.Id };
        foreach (string key in (string[])["b", "a", "leaves"]) await store.PutAsync(_prefix + key, "1", held);
        await store.PutAsync($"{_prefix}leaves", "2");
        await store.PutAsync($"{_prefix}b", "2", new PutOptions { KeepLease = true });

        LeaseInfo shown = (await store.GetLeaseAsync(lease.Id, withKeys: true))!;
        Assert.Equal([$"{_prefix}a", $"{_prefix}b"], shown.Keys.Select(key => Encoding.UTF8.GetString(key.Span)));
        Assert.Equal((Hour, Hour, lease.Id), (lease.TimeToLive, shown.TimeToLive, (await store.GetAsync($"{_prefix}b"))?.Lease));
        if (!frontEnd.IsEtcd()) Assert.Equal((2, 2), (shown.KeyCount, (await store.ListLeasesAsync().SingleAsync(listed => listed.Id == lease.Id)).KeyCount));
        Assert.InRange(shown.Remaining, Hour / 2, Hour);
        Assert.Contains(lease.Id, await store.ListLeasesAsync().Select(listed => listed.Id).ToListAsync());
        Assert.Equal(Hour, (await store.RenewLeaseAsync(lease.Id))?.Remaining);

        Assert.True(await store.RevokeLeaseAsync(lease.Id));

        Assert.Equal("leaves=2", await store.ShowAsync(_prefix));
        Assert.Equal((null, null, false), (await store.GetLeaseAsync(lease.Id), await store.RenewLeaseAsync(lease.Id), await store.RevokeLeaseAsync(lease.Id)));
        Assert.Equal(ErrorCodes.LeaseNotFound, await store.PutAsync(_prefix, "late", held).OutcomeAsync());
        Assert.DoesNotContain(lease.Id, await store.ListLeasesAsync().Select(listed => listed.Id).ToListAsync());
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_chosen_id_keeps_all_its_digits_and_is_granted_once(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long id = long.MaxValue - 1 - (int)frontEnd, negative = -id;

        Assert.Equal(id, (await store.GrantLeaseAsync(Hour, id)).Id);
        Assert.Equal(ErrorCodes.LeaseExists, await store.GrantLeaseAsync(2 * Hour, id).OutcomeAsync());
        Assert.Equal(Hour, (await store.GetLeaseAsync(id))?.TimeToLive);
        await store.PutAsync(_prefix, "v", new PutOptions { Lease = (await store.GrantLeaseAsync(Hour, negative)).Id });
        Assert.Equal(negative, (await store.GetAsync(_prefix))?.Lease);
    }

    [Fact]
    public Task A_lease_that_is_not_renewed_expires_and_its_keys_are_deleted_in_one_revision() => Task.WhenAll(AllFrontEnds.Select(async frontEnd =>
    {
        (IKeyValueClient store, string at) = (cluster.Connect(frontEnd), $"{_prefix}{frontEnd}/");
        await using Watching watch = await Watching.BeginAsync(store, KeyRange.Prefix(at));

        // On a busy machine the lease may expire before it has keys.
        PutOptions held;
        do held = new() { Lease = (await store.GrantLeaseAsync(TimeSpan.FromSeconds(2))).Id };
        while (await store.CommitAsync(Txn.Do(Txn.Put($"{at}a", "1", held), Txn.Put($"{at}b", "2", held))).OutcomeAsync() == ErrorCodes.LeaseNotFound);

        Assert.Equal(("Put a=1, Put b=2", "Delete a, Delete b"), ((await watch.NextAsync(at)).Events, (await watch.NextAsync(at)).Events));
        Assert.Null(await store.RenewLeaseAsync(held.Lease));
    }));

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Grpc, FrontEnd.Gateway])]
    public async Task A_key_with_a_time_to_live_expires_with_its_own_lease(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        await using Watching watch = await Watching.BeginAsync(store, _prefix);

        long put = await store.PutAsync(_prefix, "1", TimeSpan.FromMilliseconds(100));

        Assert.Equal(((put, "Put =1"), "Delete "), (await watch.NextAsync(_prefix), (await watch.NextAsync(_prefix)).Events));
        long lease = (await store.GetAtAsync(_prefix, put))!.Value.Lease;
        Assert.NotEqual(0, lease);
        Assert.Null(await store.GetLeaseAsync(lease));
    }
}
