using DEngine.Protocol.Messages;
using static DEngine.Server.Tests.FrontEnds.Cases;
using static DEngine.Txn;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>Keys, ranges, history and transactions.</summary>
[Collection(nameof(ThreeNodes))]
public sealed class KeyCases(ThreeNodes cluster)
{
    private readonly string _prefix = $"{Fresh()}/";

    [Theory]
    [EachFrontEnd]
    public async Task A_key_is_put_replaced_and_deleted_and_every_API_sees_the_same_entry(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        string key = $"{_prefix}grüß ☺&=%+";
        Assert.Null(await store.GetAsync(key));
        long created = await store.PutAsync(key, "1");
        long replaced = await store.PutAsync(key, "zwölf\n");

        Assert.True(replaced > created);
        foreach (IKeyValueClient other in AllFrontEnds.Select(other => cluster.Connect(other)))
        {
            KeyValueEntry?[] entries =
            [
                await other.GetAsync(key), await other.GetAtAsync(key, replaced),
                (await other.ScanAsync(_prefix)).Entries.Single(), (await other.CommitAsync(Do(Get(key)))).Responses[0].Entry,
            ];
            Assert.All(entries.Select(entry => Assert.NotNull(entry)), entry => Assert.Equal(
                (key, "zwölf\n", replaced, created, 2, 0), (entry.KeyText, entry.ValueText, entry.Revision, entry.CreateRevision, entry.Version, entry.Lease)));
        }

        Assert.True(await store.DeleteAsync(key) is { Succeeded: true } deleted && deleted.Revision > replaced);
        Assert.False((await store.DeleteAsync(key)).Succeeded);
        Assert.Null(await store.GetAsync(key));
        long again = await store.PutAsync(key, "");
        Assert.Equal(("", again, 1), await store.GetAsync(key) is { } empty ? (empty.ValueText, empty.CreateRevision, empty.Version) : default);
    }

    [Theory]
    [EachFrontEnd]
    public async Task Compare_and_swap_distinguishes_an_absent_key_from_an_empty_value(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        (string? Expected, string Value, bool Succeeds)[] swaps =
            [("", "no", false), (null, "", true), (null, "no", false), ("", "1", true), ("0", "no", false), ("1", "2", true), ("1", "no", false)];

        foreach ((string? expected, string value, bool succeeds) in swaps)
            Assert.Equal(succeeds, (await store.CompareAndSwapAsync(_prefix, expected, value)).Succeeded);

        Assert.Equal(("2", 3), await store.GetAsync(_prefix) is { } entry ? (entry.ValueText, entry.Version) : default);
    }

    [Theory]
    [EachFrontEnd]
    public async Task Exactly_one_of_many_concurrent_swaps_succeeds_and_each_caller_gets_its_own_response(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        int[] callers = [.. Enumerable.Range(0, 40)];

        ConditionalResult[] swaps = await Task.WhenAll(callers.Select(i => store.PutIfAbsentAsync(_prefix, $"{i}").AsTask()));
        long[] revisions = await Task.WhenAll(callers.Select(i => store.PutAsync($"{_prefix}{i}", $"{i}").AsTask()));
        KeyValueEntry?[] entries = await Task.WhenAll(callers.Select(i => store.GetAsync($"{_prefix}{i}").AsTask()));

        Assert.Equal($"{Assert.Single(callers, i => swaps[i].Succeeded)}", (await store.GetAsync(_prefix))?.ValueText);
        Assert.Equal(callers.Select(i => ($"{i}", revisions[i])), entries.Select(entry => (entry!.Value.ValueText, entry.Value.Revision)));
    }

    [Theory]
    [EachFrontEnd]
    public async Task An_acknowledged_write_is_read_at_every_node_and_an_eventual_read_does_not_go_back(FrontEnd frontEnd)
    {
        IKeyValueClient[] stores = [.. cluster.Nodes.Running.Select(node => cluster.Connect(frontEnd, node))];
        foreach (IKeyValueClient writer in stores)
        {
            foreach (ReadConsistency? consistency in (ReadConsistency?[])[null, ReadConsistency.Linearizable, ReadConsistency.Lease])
            {
                string value = Fresh();
                await writer.PutAsync(_prefix, value);
                Assert.All(await Task.WhenAll(stores.SelectMany(store => store.ReadsOf(_prefix, consistency)).Select(read => read.ReadAsync())),
                    seen => Assert.Equal(value, seen));
                foreach ((_, Func<Task<string?>> read) in stores.SelectMany(store => store.ReadsOf(_prefix, ReadConsistency.Eventual)))
                    Assert.Equal(value, await read());
            }
        }
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_scan_continues_where_the_previous_page_ended(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long written = (await store.CommitAsync(
            Do(Put($"{_prefix}c", "3"), Put($"{_prefix}a", "1"), Put($"{_prefix}b", "2"), Put($"{_prefix[..^1]}0", "beside")))).Revision;

        ScanPage first = await store.ScanAsync(_prefix, limit: 2);
        ScanPage rest = await store.ScanAsync(_prefix, first.Entries[^1].KeyText, limit: 2);

        Assert.Equal(("a=1 b=2", true, "c=3", false), (first.Entries.Show(_prefix), first.More, rest.Entries.Show(_prefix), rest.More));
        Assert.True(first.Revision >= written);
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_range_supports_bounds_sorting_filters_a_limit_and_a_count_also_in_a_transaction(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        await store.PutAsync($"{_prefix}c", "0");
        long b = await store.PutAsync($"{_prefix}b", "3");
        long a = await store.PutAsync($"{_prefix}a", "2");
        await store.PutAsync($"{_prefix}c", "1");
        KeyRange all = KeyRange.Prefix(_prefix);
        (KeyRange Keys, RangeOptions Options, string Expected)[] reads =
        [
            (all, new(), "a=2 b=3 c=1"),
            (KeyRange.Between($"{_prefix}b", $"{_prefix}c"), new(), "b=3"),
            (KeyRange.Between($"{_prefix}c", $"{_prefix}a"), new(), ""),
            (all, new() { Descending = true }, "c=1 b=3 a=2"),
            (all, new() { OrderBy = RangeOrder.Value }, "c=1 a=2 b=3"),
            (all, new() { OrderBy = RangeOrder.Revision }, "b=3 a=2 c=1"),
            (all, new() { OrderBy = RangeOrder.Version, Descending = true, Limit = 1 }, "c=1 and more"),
            (all, new() { OrderBy = RangeOrder.CreateRevision, Limit = 2 }, "c=1 b=3 and more"),
            (all, new() { MinRevision = a }, "a=2 c=1"),
            (all, new() { MaxRevision = a }, "a=2 b=3"),
            (all, new() { MinCreateRevision = b }, "a=2 b=3"),
            (all, new() { MaxCreateRevision = b }, "b=3 c=1"),
            (all, new() { Revision = b }, "b=3 c=0"),
            (all, new() { KeysOnly = true, WithCount = true, Limit = 1 }, "a= and more of 3"),
            (all, new() { CountOnly = true }, " of 3"),
        ];

        foreach ((KeyRange keys, RangeOptions options, string expected) in reads)
        {
            RangeResult page = await store.GetRangeAsync(keys, options);
            TxnResponse got = (await store.CommitAsync(Do(Get(keys, options)))).Responses[0];
            Assert.Equal((expected, expected), (Show(page.Entries, page.More, page.Count), Show(got.Entries, got.More, got.Count)));

            string Show(IEnumerable<KeyValueEntry> entries, bool more, long? count) =>
                $"{entries.Show(_prefix)}{(more ? " and more" : "")}{(options.WithCount || options.CountOnly ? $" of {count}" : "")}";
        }

        Assert.Equal(2, (await store.DeleteRangeAsync(KeyRange.Between(_prefix, $"{_prefix}c"))).Deleted);
        Assert.Equal("c=1", await store.ShowAsync(_prefix));
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_key_is_readable_at_a_past_revision_until_that_revision_is_compacted(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        long first = await store.PutAsync(_prefix, "1"), second = await store.PutAsync(_prefix, "2"), deleted = (await store.DeleteAsync(_prefix)).Revision;
        Assert.Equal(("1", null), ((await store.GetAtAsync(_prefix, first))?.ValueText, await store.GetAtAsync(_prefix, deleted)));

        Assert.Equal(second, await store.CompactAsync(second));

        Assert.Equal("2", (await store.GetAtAsync(_prefix, second))?.ValueText);
        foreach ((long revision, string code) in ((long, string)[])[(first, ErrorCodes.Compacted), (deleted + 1_000_000, ErrorCodes.FutureRevision)])
        {
            RangeOptions then = new() { Revision = revision };
            Assert.Equal(code, await store.GetRangeAsync(_prefix, then).OutcomeAsync());
            Assert.Equal(code, await store.GetRangeAsync(KeyRange.Prefix(_prefix), then with { Consistency = ReadConsistency.Eventual }).OutcomeAsync());
            Assert.Equal(code, await store.CommitAsync(Do(Put(_prefix, "never"), Get(_prefix, then))).OutcomeAsync());
            Assert.Equal(code, await store.CompactAsync(revision).OutcomeAsync());
        }

        Assert.Null(await store.GetAsync(_prefix));
        if (!frontEnd.IsEtcd())
            Assert.Equal(second, (await Assert.ThrowsAsync<RevisionCompactedException>(() => store.GetAtAsync(_prefix, first).AsTask())).CompactRevision);
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_transaction_takes_one_branch_in_one_revision_and_returns_a_response_for_each_operation(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        await store.CommitAsync(Do(Put($"{_prefix}stock", "3"), Put($"{_prefix}cart", "book")));
        Txn sale = If(Value($"{_prefix}stock").Is("3"), Absent($"{_prefix}order"))
            .Then(
                Get($"{_prefix}stock"),
                Put($"{_prefix}stock", "2", new() { WithPrevious = true }),
                If(Value($"{_prefix}stock").Is("2")).Else(Put($"{_prefix}order", "book")),
                Delete($"{_prefix}cart", withPrevious: true),
                Get(KeyRange.Prefix(_prefix)))
            .Else(Get($"{_prefix}stock"));

        TxnResult sold = await store.CommitAsync(sale), again = await store.CommitAsync(sale);

        Assert.True(sold.Succeeded);
        Assert.Equal(["Get stock=3", "Put stock=3", "Txn ", "Delete cart=book", "Get order=book stock=2"],
            sold.Responses.Select(done => $"{done.Kind} {done.Entries.Show(_prefix)}"));
        Assert.Equal((false, TxnResponseKind.Put, 1),
            (sold.Responses[2].Nested!.Succeeded, sold.Responses[2].Nested!.Responses.Single().Kind, sold.Responses[3].Deleted));
        Assert.Equal([sold.Revision, sold.Revision], (await store.ScanAsync(_prefix)).Entries.Select(entry => entry.Revision));
        Assert.Equal((false, "stock=2"), (again.Succeeded, again.Responses.Single().Entries.Show(_prefix)));
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_condition_compares_each_field_and_holds_for_a_range_if_it_does_for_each_key(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        (string key, string absent, KeyRange both) = ($"{_prefix}a", $"{_prefix}absent", KeyRange.Prefix(_prefix));
        long lease = (await store.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
        long created = await store.PutAsync(key, "1"), changed = await store.PutAsync(key, "2", new PutOptions { Lease = lease });
        await store.PutAsync($"{_prefix}b", "3");
        (TxnCondition Holds, TxnCondition Fails)[] pairs =
        [
            (Value(key).IsGreaterThan("1"), Value(key).IsLessThan("2")),
            (Value(key).IsNot("1"), Value(absent).IsNot("1")),
            (Version(key).Is(2), Version(key).IsNot(2)),
            (CreateRevision(key).Is(created), CreateRevision(key).Is(changed)),
            (Revision(key).Is(changed), Revision(key).IsLessThan(changed)),
            (Lease(key).Is(lease), Lease(both).Is(lease)),
            (Value(both).IsLessThan("4"), Value(both).IsLessThan("3")),
            (Absent(absent), Exists(absent)),
        ];

        foreach ((int at, (TxnCondition holds, TxnCondition fails)) in pairs.Index())
            Assert.Equal((at, true, false),
                (at, (await store.CommitAsync(If(holds))).Succeeded, (await store.CommitAsync(If(holds, fails).Then(Delete(key)))).Succeeded));
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_transaction_with_a_failing_operation_has_no_effect(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        (TxnOperation Second, string Code)[] mistakes =
        [
            (Put(_prefix, "twice"), ErrorCodes.InvalidRequest),
            (Delete(KeyRange.Prefix(_prefix)), ErrorCodes.InvalidRequest),
            (Put("", "no key"), ErrorCodes.InvalidRequest),
            (Put($"{_prefix}a", "v", new() { Lease = -404 }), ErrorCodes.LeaseNotFound),
            (Put($"{_prefix}a", "", new() { KeepValue = true }), ErrorCodes.KeyNotFound),
        ];

        foreach ((TxnOperation second, string code) in mistakes) Assert.Equal(code, await store.CommitAsync(Do(Put(_prefix, "first"), second)).OutcomeAsync());

        Assert.Equal("", await store.ShowAsync(_prefix));
    }
}
