using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class KeyRegistrationTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly IKeyValueClient _store = node.Store;

    [Fact]
    public async Task Registrations_use_no_watch_and_share_their_reads()
    {
        const int Count = 150;
        (int watches, int keysPerReadMax) = (0, 0);
        var client = new MeddlingClient(_store)
        {
            Watch = (keys, options, token) =>
            {
                Interlocked.Increment(ref watches);
                return _store.WatchAsync(keys, options, token);
            },
            Commit = (transaction, consistency, token) =>
            {
                if (transaction.IsReadOnly && transaction.Success.Length > keysPerReadMax) Volatile.Write(ref keysPerReadMax, transaction.Success.Length);
                return _store.CommitAsync(transaction, consistency, token);
            },
        };
        KeyRegistration[] all = await Task.WhenAll(Enumerable.Range(0, Count).Select(n => client.RegisterAsync($"fleet/{n}", "up", Hour).AsTask()));
        await EngineCluster.UntilAsync(() => Volatile.Read(ref keysPerReadMax) >= 50);

        await _store.DeleteRangeAsync(KeyRange.Prefix("fleet/"));

        await EngineCluster.UntilAsync(async () => (await _store.ScanAsync("fleet/")).Entries.Count == Count);
        Assert.Equal(0, watches);
        await Task.WhenAll(all.Select(registration => registration.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_value_is_set_after_a_put_under_a_new_lease_whose_response_was_lost()
    {
        int lostResponses = 0;
        var client = new MeddlingClient(_store);
        await using KeyRegistration own = await client.RegisterAsync("late", "serving", Hour);
        client.Commit = async (transaction, consistency, token) =>
        {
            TxnResult result = await _store.CommitAsync(transaction, consistency, token);
            return transaction.IsReadOnly || Interlocked.Increment(ref lostResponses) > 1 ? result : throw new UnknownOutcomeException("No answer came.");
        };
        await _store.RevokeLeaseAsync((await _store.GetAsync("late"))!.Value.Lease);
        await EngineCluster.UntilAsync(() => Volatile.Read(ref lostResponses) > 1);

        await own.SetValueAsync("draining");

        Assert.Equal("draining", (await _store.GetAsync("late"))?.ValueText);
    }

    [Fact]
    public async Task Setting_the_value_of_a_key_that_another_process_has_taken_throws()
    {
        await using KeyRegistration first = await _store.RegisterAsync("taken", "first", Hour), second = await _store.RegisterAsync("taken", "second", Hour);

        await Assert.ThrowsAsync<KeyLockLostException>(() => first.SetValueAsync("again").AsTask());

        Assert.Equal("second", (await _store.GetAsync("taken"))?.ValueText);
    }

    [Fact]
    public async Task A_registration_whose_read_is_rejected_reports_the_error_and_leaves_the_key_to_a_later_one()
    {
        bool isRejected = true;
        var client = new MeddlingClient(_store);
        await using KeyRegistration first = await client.RegisterAsync("refused", "first", Hour), second =
            await _store.RegisterAsync("refused", "second", Hour);
        client.Commit = (transaction, consistency, token) =>
            Volatile.Read(ref isRejected)
                ? throw new UnauthenticatedException("The password has changed.")
                : _store.CommitAsync(transaction, consistency, token);

        await EngineCluster.UntilAsync(() => first.Error is UnauthenticatedException);
        Volatile.Write(ref isRejected, false);

        await EngineCluster.UntilAsync(() => first.Error is null);
        Assert.Equal("second", (await _store.GetAsync("refused"))?.ValueText);
    }
}
