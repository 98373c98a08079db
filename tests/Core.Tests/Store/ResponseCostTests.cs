using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

/// <summary>Tests that the optimizations in reads and writes change no result.</summary>
public sealed class ResponseCostTests
{
    private readonly StoreDriver _store = new();

    [Fact]
    public void Watches_of_one_change_share_its_bytes_and_each_gets_what_it_has_asked_for()
    {
        _store.Do(Put("a", "old"));
        long revision = _store.Do(Put("a", "new"), Put("b", "other")).Index;

        KeyEvent[] all = EventsOf(KeyRange.All, revision), one = EventsOf("a", revision), withPrevious = EventsOf("a", revision, withPrevious: true);

        Assert.Equal(["new", "other"], all.Select(change => change.Entry.ValueText));
        Assert.True(Assert.Single(one).Entry.Value.Span.Overlaps(all[0].Entry.Value.Span));
        Assert.Equal((null, "old"), (one[0].Previous?.ValueText, withPrevious[0].Previous?.ValueText));
    }

    [Fact]
    public void A_watch_with_little_memory_gets_each_revision_once_and_defers_reading_the_large_ones()
    {
        int[] sizes = [10, 3000, 3000, 9000, 10, 10, 20_000, 20_000, 10];
        long[] revisions = [.. sizes.Select(size => _store.Do(Put("key", new byte[size])).Index)];
        var memory = new Memory(5000);
        var cursor = new WatchCursor(new("key", new() { FromRevision = revisions[0] })) { Memory = memory };

        List<WatchBatch> delivered = [];
        for (; cursor.IsBehind(_store.Root); memory.Held = 0)
        {
            List<WatchBatch> read = [];
            Assert.Equal(StoreStatus.Ok, cursor.Read(_store.Root, read));
            Assert.InRange(read.SelectMany(batch => batch.Events).Sum(change => change.Entry.Value.Length), 0, memory.Held);
            delivered.AddRange(read);
        }

        Assert.Equal(revisions, delivered.Select(batch => batch.Revision));
        Assert.Equal(sizes.Select(size => size > 5000), delivered.Select(batch => batch.Unread is not null));
    }

    [Fact]
    public void A_page_whose_reading_is_deferred_reports_the_same_counts_and_revision_as_a_page_that_was_read()
    {
        for (int key = 0; key < 10; key++) _store.Do(Put($"{key}", new byte[1000]));
        var query = new StoreQuery.Ranges([new(KeyRange.All, new() { Limit = 7, WithCount = true })]) { Memory = new Memory(5000) };

        RangeResult page = QueryReader.Execute(_store.Root, query).Pages[0];

        Assert.Equal((0, 7, true, 10, _store.Index), (page.Entries.Count, page.Unread?.Count, page.More, page.Count, page.Unread?.Query.Options.Revision));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void The_count_of_a_range_is_that_of_its_keys_at_every_revision(int seed)
    {
        var random = new Random(seed);
        string Key() => $"{random.Next(400):000}";
        Dictionary<long, SortedSet<string>> states = [];
        SortedSet<string> keys = new(StringComparer.Ordinal);
        for (int write = 0; write < 1500; write++)
        {
            (string key, bool isPut) = (Key(), random.Next(3) > 0);
            _ = isPut ? keys.Add(key) : keys.Remove(key);
            states[_store.Do(isPut ? Put(key, "") : Delete(key)).Index] = new(keys, StringComparer.Ordinal);
        }

        foreach ((long revision, SortedSet<string> state) in states.Where(state => state.Key % 7 == 0))
        {
            (string start, string end) = (random.Next(5) == 0 ? "" : Key(), random.Next(5) == 0 ? "" : Key());
            long expected = state.Count(key => string.CompareOrdinal(key, start) >= 0 && (end.Length == 0 || string.CompareOrdinal(key, end) < 0));
            Assert.Equal(expected, _store.Ask(KeyRange.Between(start, end), new() { Revision = revision, CountOnly = true }).Pages[0].Count);
        }
    }

    [Fact]
    public void Each_page_of_a_list_counts_the_keys_from_its_start_while_others_write_and_list()
    {
        var random = new Random(1);
        SortedSet<string> keys = new(StringComparer.Ordinal);
        List<(string Start, string End, RangeOptions Options, string[] Keys)> lists = [];
        for (int step = 0; step < 3000; step++)
        {
            (string key, bool isPut) = ($"{random.Next(60):00}", random.Next(3) > 0);
            _ = isPut ? keys.Add(key) : keys.Remove(key);
            _store.Do(isPut ? Put(key, "") : Delete(key));
            while (lists.Count < 4)
                lists.Add(("", random.Next(2) == 0 ? "" : "4", new()
                {
                    Limit = 5,
                    WithCount = true,
                    Revision = _store.Index,
                    MinRevision = random.Next(2) * Math.Max(0, step - 50),
                }, [.. keys]));

            (string start, string end, RangeOptions options, string[] state) = lists[0];
            RangeResult page = _store.Ask(KeyRange.Between(start, end), options).Pages[0];

            Assert.Equal(state.Count(one => KeyRange.Between(start, end).Contains(KeyRange.Key(one).Start.Span)), page.Count);
            lists.RemoveAt(0);
            if (page.More) lists.Add((page.Entries[^1].KeyText + "\0", end, options, state));
        }
    }

    /// <summary>The model lists the writes of every possible execution of a transaction, and compares them pairwise.</summary>
    [Fact]
    public void A_transaction_is_rejected_exactly_if_one_of_its_executions_would_change_a_key_twice()
    {
        var random = new Random(1);
        string Key() => $"{(char)('a' + random.Next(20))}";
        TxnOperation[] Branch(int depth) => [.. Enumerable.Range(0, random.Next(4)).Select(_ => random.Next(depth > 0 ? 9 : 6) switch
        {
            < 4 => Put(Key(), ""),
            4 => Delete(Key()),
            5 => Delete(KeyRange.Between(Key(), random.Next(6) == 0 ? "" : Key())),
            _ => If().Then(Branch(depth - 1)).Else(Branch(depth - 1)),
        })];

        int rejected = 0;
        for (int round = 0; round < 3000; round++)
        {
            Txn transaction = If().Then(Branch(2)).Else(Branch(1));
            bool conflicts = RunsOf(transaction).Any(run => run.OfType<PutOperation>().Any(put => run.Any(other => other != put && Writes(other, put))));
            Assert.Equal(conflicts, TxnRules.ForLog.Validate(transaction) is { Kind: RequestErrorKind.DuplicateKey });
            rejected += conflicts ? 1 : 0;
        }

        Assert.InRange(rejected, 300, 2700);

        static bool Writes(TxnOperation operation, PutOperation put) =>
            (operation is DeleteOperation delete ? delete.Keys : KeyRange.Key(((PutOperation)operation).Key)).Contains(put.Key.Span);
    }

    private static IEnumerable<TxnOperation[]> RunsOf(TxnOperation operation) =>
        operation is Txn transaction ? RunsOf(transaction.Success).Concat(RunsOf(transaction.Failure)) : [[operation]];

    private static IEnumerable<TxnOperation[]> RunsOf(TxnOperation[] branch) =>
        branch.Length == 0 ? [[]] : RunsOf(branch[0]).SelectMany(first => RunsOf(branch[1..]).Select(rest => (TxnOperation[])[.. first, .. rest]));

    private KeyEvent[] EventsOf(KeyRange keys, long revision, bool withPrevious = false)
    {
        List<WatchBatch> batches = [];
        new WatchCursor(new(keys, new() { FromRevision = revision, WithPrevious = withPrevious })).Read(_store.Root, batches);
        return [.. batches.SelectMany(batch => batch.Events)];
    }

    private sealed class Memory(long bytesMax) : IResponseMemory
    {
        public long Held { get; set; }

        public bool TryHold(long bytes)
        {
            if (Held + bytes > bytesMax) return false;
            Held += bytes;
            return true;
        }
    }
}
