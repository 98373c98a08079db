using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

/// <summary>The cost of a watch depends only on its own keys, and searching for them misses no event.</summary>
[Trait("Size", "Medium")]
public sealed class WatchCostTests
{
    private static readonly KeyRange[] Watched = ["k/00300", "k/00300/absent", KeyRange.Prefix("k/0030")];

    [Fact]
    public void A_watch_that_resumes_does_not_pay_for_the_changes_of_other_keys() => AssertFlat(keys =>
    {
        StoreDriver store = Filled(keys);
        store.Do(Delete("k/00300"));
        return (store, 2);
    });

    [Fact]
    public void A_watch_does_not_pay_for_the_other_keys_of_a_large_deletion() => AssertFlat(keys =>
    {
        StoreDriver store = Filled(keys);
        return (store, store.Do(Delete(KeyRange.All)).Index);
    });

    [Fact]
    public void A_watch_does_not_pay_for_the_other_keys_of_a_large_lease() => AssertFlat(keys =>
    {
        StoreDriver store = Filled(keys, lease: 7);
        store.AdvanceTime(seconds: 2);
        return (store, store.Index);
    });

    [Fact]
    public void The_history_of_a_busy_key_is_not_traversed_again_for_each_read()
    {
        var store = new StoreDriver();
        for (int i = 0; i < 10_000; i++)
        {
            store.Do(Put("busy", new byte[1000]));
            store.Do(Enumerable.Range(0, 12).Select(other => Put($"other/{other}", "")));
        }

        (List<string> events, long work) = Follow(store.Root, new("busy", new() { FromRevision = 2 }));

        Assert.Equal(10_000, events.Count);
        Assert.InRange(work, 10_000, 40_000);
    }

    [Fact]
    public void A_watch_that_matches_most_changes_needs_no_tree_search_so_the_writer_copies_nothing()
    {
        StoreDriver store = Filled(5000);
        var cursor = new WatchCursor(new(KeyRange.Prefix("k/"), new() { FromRevision = 2 }));
        while (cursor.IsBehind(store.Root))
        {
            cursor.Read(store.Root, []);
            Assert.False(cursor.NeedsTrees);
        }
    }

    [Fact]
    public void A_compaction_does_not_remove_events_from_a_search_that_holds_an_earlier_root()
    {
        var store = new StoreDriver();
        for (int i = 0; i < 60; i++) store.Do(Put(i % 10 == 9 ? "own" : "other", ""));
        PublishedRoot held = store.Root;
        store.Apply(new StoreCommand.Compact(store.Index));

        Assert.Equal(6, Follow(held, new("own", new() { FromRevision = 2 }), missesMax: 1).Events.Count);
    }

    /// <summary>The reference is a watch of all keys, which skips nothing, filtered afterwards.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Searching_for_the_watched_keys_gives_the_same_events_as_scanning_all_changes(int seed)
    {
        var random = new Random(seed);
        var store = new StoreDriver();
        string Key() => $"k/{random.Next(1500):00000}";
        KeyRange Range(int start, int widthMax) => KeyRange.Between($"k/{start:00000}", $"k/{start + 1 + random.Next(widthMax):00000}");
        for (int round = 1; round <= 6; round++)
        {
            // The lease that ends last has most of the keys.
            for (int lease = 0; lease < 4; lease++) store.Apply(new StoreCommand.Grant((10 * round) + lease, 1000 + lease));
            for (int i = 0; i < 1200; i++) store.Do(Put(Key(), "", new PutOptions { Lease = i % 2 == 0 ? 0 : (10 * round) + Math.Min(random.Next(20), 3) }));
            if (round % 2 == 0) store.Do(Put("k/00700/", ""), Delete(KeyRange.From("k/00900")), Put("k/", ""), Delete(KeyRange.Between("k/00000", "k/00600")));
            store.AdvanceTime(seconds: 2);
            if (round == 3) store.Reload();
        }

        store.Store.Validate();
        List<(long Revision, KeyEvent Event)> all = [];
        for (var cursor = new WatchCursor(new(KeyRange.All, new() { FromRevision = 2 })); cursor.IsBehind(store.Root);)
        {
            List<WatchBatch> batches = [];
            cursor.Read(store.Root, batches);
            all.AddRange(batches.SelectMany(batch => batch.Events.Select(change => (batch.Revision, change))));
        }

        for (int i = 0; i < 200; i++)
        {
            KeyRange keys = i % 3 == 0 ? Key() : Range(random.Next(1500), i % 3 == 1 ? 20 : 800);
            var options = new KeyWatchOptions { FromRevision = random.NextInt64(2, store.Index), SkipPuts = i % 5 == 0 };
            IEnumerable<string> expected = all
                .Where(one => one.Revision >= options.FromRevision && keys.Contains(one.Event.Entry.Key.Span)
                    && !(options.SkipPuts && one.Event.Type == KeyEventType.Put))
                .Select(one => Describe(one.Event));
            Assert.Equal(expected, Follow(store.Root, new(keys, options), missesMax: random.Next(300)).Events);
        }
    }

    /// <summary>Asserts that ten times as many unrelated keys cost at most a few more steps of a binary search.</summary>
    private static void AssertFlat(Func<int, (StoreDriver Store, long From)> historyOf)
    {
        ((StoreDriver Store, long From) few, (StoreDriver Store, long From) many) = (historyOf(4000), historyOf(40_000));
        foreach (KeyRange keys in Watched)
        {
            (List<string> events, long work) = Follow(few.Store.Root, new(keys, new() { FromRevision = few.From }));
            (List<string> sameEvents, long moreWork) = Follow(many.Store.Root, new(keys, new() { FromRevision = many.From }));
            Assert.Equal(events.Count, sameEvents.Count);
            Assert.Equal(keys.Start.Span.EndsWith("absent"u8), events.Count == 0);
            Assert.InRange(moreWork, 1, work + 20);
        }
    }

    private static StoreDriver Filled(int keys, long lease = 0)
    {
        var store = new StoreDriver();
        if (lease != 0) store.Apply(new StoreCommand.Grant(lease, 1000));
        foreach (int[] some in Enumerable.Range(0, keys).Chunk(20)) store.Do(some.Select(key => Put($"k/{key:00000}", "", new PutOptions { Lease = lease })));
        return store;
    }

    private static (List<string> Events, long Work) Follow(PublishedRoot root, WatchRequest request, int? missesMax = null)
    {
        WatchCursor cursor = missesMax is { } misses ? new(request, misses) : new(request);
        List<WatchBatch> batches = [];
        while (cursor.IsBehind(root)) Assert.Equal(StoreStatus.Ok, cursor.Read(root, batches));
        return ([.. batches.SelectMany(batch => batch.Events).Select(Describe)], cursor.Work);
    }

    private static string Describe(KeyEvent change) => $"{change.Type} {change.Entry.KeyText} {change.Entry.Revision}";
}
