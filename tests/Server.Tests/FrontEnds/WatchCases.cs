using static DEngine.Server.Tests.FrontEnds.Cases;
using static DEngine.Txn;

namespace DEngine.Server.Tests.FrontEnds;

[Collection(nameof(ThreeNodes))]
public sealed class WatchCases(ThreeNodes cluster)
{
    private readonly string _at = $"{Fresh()}/";

    [Theory]
    [Faces]
    public async Task Each_revision_is_one_batch_in_order_with_the_previous_values_and_filters_asked_for(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long before = await store.PutAsync($"{_at}a", "0");
        await using Watching all = await Watching.BeginAsync(store, KeyRange.Prefix(_at), new() { WithPrevious = true });
        await using Watching puts = await Watching.BeginAsync(store, $"{_at}a", new() { SkipDeletes = true });
        await using Watching deletes = await Watching.BeginAsync(store, KeyRange.Between($"{_at}b", $"{_at}c"), new() { SkipPuts = true });

        long put = (await store.CommitAsync(Do(Put($"{_at}b", "1"), Put("beside", "x"), Put($"{_at}a", "1"), Put($"{_at}c", "1")))).Revision;
        long deleted = (await store.DeleteRangeAsync(KeyRange.Prefix(_at))).Revision;
        long last = await store.PutAsync($"{_at}a", "2");
        await using Watching past = await Watching.BeginAsync(store, $"{_at}a", new() { FromRevision = before });

        await ExpectAsync(all, (put, "Put b=1, Put a=1 (was 0), Put c=1"),
            (deleted, "Delete a (was 1), Delete b (was 1), Delete c (was 1)"), (last, "Put a=2"));
        await ExpectAsync(puts, (put, "Put a=1"), (last, "Put a=2"));
        await ExpectAsync(deletes, (deleted, "Delete b"));
        await ExpectAsync(past, (before, "Put a=0"), (put, "Put a=1"), (deleted, "Delete a"), (last, "Put a=2"));
    }

    [Theory]
    [Faces]
    public async Task A_watch_from_the_revision_after_a_read_misses_nothing_and_repeats_nothing_while_others_write(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        await cluster.Trusted.PutAsync(_at, "v");
        Task<long[]> writing = Task.WhenAll(Enumerable.Range(0, 50).Select(_ => cluster.Trusted.PutAsync(_at, "v").AsTask()));

        RangeResult read = await store.GetRangeAsync(KeyRange.Prefix(_at));
        await using Watching watch = await Watching.BeginAsync(store, _at, new() { FromRevision = read.Revision + 1 });

        long[] written = [.. await writing, await store.PutAsync(_at, "v")];
        await ExpectAsync(watch, [.. written.Where(revision => revision > read.Entries[0].Revision).Order().Select(revision => (revision, "Put =v"))]);
    }

    [Theory]
    [Faces]
    public async Task A_watch_may_start_in_the_future_or_at_the_oldest_revision_and_an_earlier_start_fails_with_the_compacted_revision(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long gone = await store.PutAsync(_at, "1"), oldest = await store.PutAsync(_at, "2"), reached;
        await store.CompactAsync(oldest);
        await store.GetAsync(_at);

        await using Watching kept = await Watching.BeginAsync(store, _at, new() { FromRevision = oldest });
        await using Watching waiting = await Watching.BeginAsync(store, _at, new() { FromRevision = oldest + 10 });
        do reached = await store.PutAsync(_at, "3");
        while (reached < oldest + 10);

        await ExpectAsync(kept, (oldest, "Put =2"));
        await ExpectAsync(waiting, (reached, "Put =3"));
        RevisionCompactedException rejection = await Assert.ThrowsAsync<RevisionCompactedException>(async () =>
        {
            await using Watching late = await Watching.BeginAsync(store, _at, new() { FromRevision = gone });
            await late.NextAsync();
        });
        Assert.Equal(oldest, rejection.CompactRevision);
    }

    private async Task ExpectAsync(Watching watch, params (long Revision, string Events)[] batches)
    {
        foreach ((long, string) batch in batches) Assert.Equal(batch, await watch.NextAsync(_at));
    }
}
