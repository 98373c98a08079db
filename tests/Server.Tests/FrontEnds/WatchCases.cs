using static DEngine.Server.Tests.FrontEnds.Cases;
using static DEngine.Txn;

namespace DEngine.Server.Tests.FrontEnds;

[Collection(nameof(ThreeNodes))]
public sealed class WatchCases(ThreeNodes cluster)
{
    private readonly string _prefix = $"{Fresh()}/";

    [Theory]
    [EachFrontEnd]
    public async Task Each_revision_is_one_batch_in_order_with_the_previous_values_and_filters_asked_for(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long before = await store.PutAsync($"{_prefix}a", "0");
        await using Watching all = await Watching.BeginAsync(store, KeyRange.Prefix(_prefix), new() { WithPrevious = true });
        await using Watching puts = await Watching.BeginAsync(store, $"{_prefix}a", new() { SkipDeletes = true });
        await using Watching deletes = await Watching.BeginAsync(store, KeyRange.Between($"{_prefix}b", $"{_prefix}c"), new() { SkipPuts = true });

        long put = (await store.CommitAsync(Do(Put($"{_prefix}b", "1"), Put("beside", "x"), Put($"{_prefix}a", "1"), Put($"{_prefix}c", "1")))).Revision;
        long deleted = (await store.DeleteRangeAsync(KeyRange.Prefix(_prefix))).Revision;
        long last = await store.PutAsync($"{_prefix}a", "2");
        await using Watching past = await Watching.BeginAsync(store, $"{_prefix}a", new() { FromRevision = before });

        await ExpectAsync(all, (put, "Put b=1, Put a=1 (was 0), Put c=1"),
            (deleted, "Delete a (was 1), Delete b (was 1), Delete c (was 1)"), (last, "Put a=2"));
        await ExpectAsync(puts, (put, "Put a=1"), (last, "Put a=2"));
        await ExpectAsync(deletes, (deleted, "Delete b"));
        await ExpectAsync(past, (before, "Put a=0"), (put, "Put a=1"), (deleted, "Delete a"), (last, "Put a=2"));
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_watch_from_the_revision_after_a_read_misses_nothing_and_repeats_nothing_while_others_write(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        await cluster.Trusted.PutAsync(_prefix, "v");
        Task<long[]> writing = Task.WhenAll(Enumerable.Range(0, 50).Select(_ => cluster.Trusted.PutAsync(_prefix, "v").AsTask()));

        RangeResult read = await store.GetRangeAsync(KeyRange.Prefix(_prefix));
        await using Watching watch = await Watching.BeginAsync(store, _prefix, new() { FromRevision = read.Revision + 1 });

        long[] written = [.. await writing, await store.PutAsync(_prefix, "v")];
        await ExpectAsync(watch, [.. written.Where(revision => revision > read.Entries[0].Revision).Order().Select(revision => (revision, "Put =v"))]);
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_watch_may_start_in_the_future_or_at_the_oldest_revision_and_an_earlier_start_fails_with_the_compacted_revision(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long gone = await store.PutAsync(_prefix, "1"), oldest = await store.PutAsync(_prefix, "2"), reached;
        await store.CompactAsync(oldest);
        await store.GetAsync(_prefix);

        await using Watching kept = await Watching.BeginAsync(store, _prefix, new() { FromRevision = oldest });
        await using Watching waiting = await Watching.BeginAsync(store, _prefix, new() { FromRevision = oldest + 10 });
        do reached = await store.PutAsync(_prefix, "3");
        while (reached < oldest + 10);

        await ExpectAsync(kept, (oldest, "Put =2"));
        await ExpectAsync(waiting, (reached, "Put =3"));
        RevisionCompactedException rejection = await Assert.ThrowsAsync<RevisionCompactedException>(async () =>
        {
            await using Watching late = await Watching.BeginAsync(store, _prefix, new() { FromRevision = gone });
            await late.NextAsync();
        });
        Assert.Equal(oldest, rejection.CompactRevision);
    }

    private async Task ExpectAsync(Watching watch, params (long Revision, string Events)[] batches)
    {
        foreach ((long, string) batch in batches) Assert.Equal(batch, await watch.NextAsync(_prefix));
    }
}
