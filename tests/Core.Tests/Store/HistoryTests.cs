using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

public sealed class HistoryTests
{
    private readonly StoreDriver _store = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Every_kept_revision_reads_as_it_did_when_it_was_the_newest(int seed)
    {
        var random = new Random(seed);
        Dictionary<long, KeyValueEntry[]> seen = [];
        for (int i = 0; i < 1500; i++)
        {
            string key = $"k{random.Next(60):00}";
            int dice = random.Next(300);
            if (dice < 170) _store.Do(Put(key, $"{i}"));
            else if (dice < 280) _store.Do(Delete(key));
            else if (dice < 290) _store.Do(Delete(KeyRange.Prefix(key[..2])), Put("z", $"{i}"));
            else if (dice < 291) _store.Apply(new StoreCommand.Compact(random.NextInt64(_store.Root.Header.CompactRevision, _store.Index + 1)));
            else Reload();
            seen[_store.Index] = [.. _store.Ask(KeyRange.All).Pages[0].Entries];

            long revision = random.NextInt64(2, _store.Index + 2);
            if (!seen.TryGetValue(revision, out KeyValueEntry[]? then)) continue;
            KeyRange keys = random.Next(3) switch { 0 => key, 1 => KeyRange.Between(key, $"k{random.Next(70):00}"), _ => KeyRange.All };
            var options = new RangeOptions { Revision = revision, Descending = random.Next(2) == 0 };
            StoreResponse response = _store.Ask(keys, options);
            Assert.Equal(revision < _store.Root.Header.CompactRevision ? StoreStatus.Compacted : StoreStatus.Ok, response.Status);
            IEnumerable<string> expected = then.Where(entry => keys.Contains(entry.Key.Span)).Select(Describe);
            if (response.Status == StoreStatus.Ok) Assert.Equal(options.Descending ? expected.Reverse() : expected, response.Pages[0].Entries.Select(Describe));
        }

        void Reload()
        {
            ulong digest = _store.Store.StateDigest;
            _store.Reload();
            _store.Store.Validate();
            Assert.Equal(digest, _store.Store.StateDigest);
        }
    }

    [Fact]
    public void A_compaction_does_not_affect_a_read_that_holds_an_earlier_root()
    {
        long first = _store.Do(Put("a", "1")).Index;
        _store.Do(Put("a", "2"));
        _store.Do(Put("b", "1"));
        PublishedRoot held = _store.Root;
        _store.Apply(new StoreCommand.Compact(_store.Index));
        var query = new StoreQuery.Ranges([new("a", new() { Revision = first })]);
        Assert.Equal("1", Assert.Single(QueryReader.Execute(held, query).Pages[0].Entries).ValueText);
        Assert.Equal(StoreStatus.Compacted, QueryReader.Execute(_store.Root, query).Status);
    }

    [Fact]
    public void A_snapshot_is_unchanged_by_a_compaction_between_its_capture_and_its_write()
    {
        for (int i = 0; i < 40; i++) _store.Do(i % 4 == 0 ? Delete($"k{i % 3}") : Put($"k{i % 3}", $"{i}"));
        List<byte[]> undisturbed = StoreDriver.PiecesOf(_store.Store.Capture());
        using IStateCapture capture = _store.Store.Capture();
        _store.Apply(new StoreCommand.Compact(_store.Index));
        Assert.Equal(undisturbed, StoreDriver.PiecesOf(capture));
    }

    [Fact]
    public void Compaction_frees_all_history_a_part_at_a_time()
    {
        for (int i = 0; i < 200; i++) _store.Do(Enumerable.Range(0, 100).Select(key => i % 2 == 0 ? Put($"{key}", "v") : Delete($"{key}")));
        _store.Do(Put("last", ""));
        _store.Apply(new StoreCommand.Compact(_store.Index));
        Assert.InRange(_store.Root.Changes.Count, 2, 20_000 - StoreEngine.DroppedChangesMax + 1);
        _store.AdvanceTime(0);
        Assert.Equal((1, 0), (_store.Root.Changes.Count, ((IStore)_store.Store).Engine.Keys.Deleted.Count));
    }

    [Fact]
    public void A_range_is_filtered_then_ordered_then_cut_and_counts_all_its_keys()
    {
        _store.Do(Put("c", "1"));
        long second = _store.Do(Put("a", "3"), Put("d", "2")).Index;
        _store.Do(Put("b", "0"), Put("c", "4"));
        Assert.Equal("c a d", _store.Keys(options: new() { OrderBy = RangeOrder.CreateRevision, Limit = 3 }));
        Assert.Equal("c a", _store.Keys(options: new() { OrderBy = RangeOrder.Value, Descending = true, Limit = 2 }));
        Assert.Equal("d c a", _store.Keys(options: new() { MaxCreateRevision = second, Descending = true }));
        RangeResult page = _store.Ask(KeyRange.All, new() { MinRevision = second + 1, Limit = 1, WithCount = true, KeysOnly = true }).Pages[0];
        Assert.Equal(("b", "", true, 4), (page.Entries[0].KeyText, page.Entries[0].ValueText, page.More, page.Count));
    }

    [Fact]
    public void A_watch_gets_a_large_revision_in_bounded_batches_and_resumes_inside_it()
    {
        byte[] large = new byte[1 << 20];
        for (int i = 0; i < 9; i++) _store.Do(Put($"k{i}", large));
        long deleted = _store.Do(Delete(KeyRange.All)).Index;
        var request = new WatchRequest(KeyRange.From("k1"), new() { FromRevision = deleted, WithPrevious = true });
        List<WatchBatch> batches = [];
        do
        {
            Assert.Equal(StoreStatus.Ok, new WatchCursor(request).Read(_store.Root, batches));
            request = request.After(batches[^1]);
        }
        while (batches[^1].More);

        Assert.Equal(["k1 k2 k3", "k4 k5 k6", "k7 k8"], batches.Select(batch => string.Join(' ', batch.Events.Select(change => change.Previous?.KeyText))));
        Assert.Equal(deleted + 1, request.Options.FromRevision);
    }

    [Fact]
    public void A_store_that_an_application_hosts_as_its_own_state_machine_keeps_no_history()
    {
        var own = new KeyValueStore();
        for (int i = 1; i <= 3; i++) own.Apply(new(i) { Level = FeatureLevel.Second }, [1, 1, 0, 0, 0, (byte)'k'], new ArrayBufferWriter<byte>());
        Assert.Equal((1, 0), (((IStore)own).Engine.Keys.Live.Count, ((IStore)own).Engine.Keys.Changes.Count));
    }

    private static string Describe(KeyValueEntry entry) => $"{entry.KeyText}={entry.ValueText} {entry.CreateRevision} {entry.Revision} {entry.Version}";
}
