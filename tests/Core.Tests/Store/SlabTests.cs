using System.Buffers;
using System.Runtime.InteropServices;
using DEngine.Core.Log;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

/// <summary>Memory use follows the live data. Neither a few surviving rows nor a caller that keeps an entry pins entire slabs.</summary>
[Trait("Size", "Medium")]
public sealed class SlabTests
{
    [Theory]
    [InlineData(8, 8, 3000)]
    [InlineData(TreeNode.Capacity, 8, 10_000)]
    [InlineData(TreeNode.Capacity, 500, 3000)]
    [InlineData(TreeNode.Capacity, 3000, 1000)]
    public void Overwrites_and_deletions_leave_the_slabs_in_proportion_to_the_live_data(int nodeSlots, int valueBytes, int keys)
    {
        var store = new StoreDriver(nodeSlots);
        var random = new DeterministicRandom(1);
        for (int round = 0; round < 40; round++)
        {
            // By turns all keys are written, then a hot tenth, then most are deleted.
            (int range, double deletions) = (round / 4 % 3) switch { 0 => (keys, 0), 1 => (keys / 10, 0.1), _ => (keys, 0.95) };
            foreach (long[] batch in Enumerable.Range(0, keys / 3).Select(_ => random.Next(range)).Chunk(50))
                store.Do(
                    [.. batch.Distinct().Select(key => random.Chance(deletions) ? Delete($"k{key}") : (TxnOperation)Put($"k{key}", new byte[valueBytes]))]);
            CompactAndAssertBounds(store, nodeSlots);
        }
    }

    [Theory]
    [InlineData(8, 8)]
    [InlineData(TreeNode.Capacity, 8)]
    [InlineData(TreeNode.Capacity, 500)]
    public void When_one_key_in_a_thousand_survives_the_survivors_move_together(int nodeSlots, int valueBytes)
    {
        const int Survivors = 60;
        var store = new StoreDriver(nodeSlots);
        for (int round = 0; round < Survivors; round++)
        {
            foreach (int[] batch in Enumerable.Range(0, 1000).Chunk(100))
                store.Do(batch.Select(key => Put(key == 500 ? $"kept/{round}" : $"queue/{key}", new byte[valueBytes])));
            store.Do(Delete(KeyRange.Prefix("queue/")));
            CompactAndAssertBounds(store, nodeSlots);
        }

        Assert.InRange(store.Root.Rows.Slabs.Length, 1, Survivors / 5);
        Assert.Equal(Survivors, store.Ask(KeyRange.Prefix("kept/")).Pages[0].Entries.Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(32)]
    [InlineData(33)]
    [InlineData(2047)]
    [InlineData(2048)]
    public void An_entry_returned_to_a_caller_retains_no_more_memory_than_its_key_and_value(int valueBytes)
    {
        var store = new StoreDriver();
        for (int round = 0; round < 2; round++) store.Do(Enumerable.Range(0, 10).Select(key => Put($"k{key}", new byte[valueBytes])));
        List<KeyValueRecord> records = [];
        store.Store.Scan([], [], 10, long.MaxValue, records);
        Assert.True(store.Store.TryGet("k1"u8, out KeyValueRecord? found));
        Assert.True(store.Store.View().TryGet("k2"u8, out KeyValueRecord? viewed));
        List<WatchBatch> batches = [];
        new WatchCursor(new(KeyRange.All, new() { FromRevision = store.Index, WithPrevious = true })).Read(store.Root, batches);

        KeyValueEntry[] given =
        [
            .. records.Append(found).Append(viewed).Select(record => record.ToEntry()),
            .. store.Ask(KeyRange.All, new() { Revision = store.Index - 1 }).Pages[0].Entries,
            .. store.Ask(KeyRange.All, new() { KeysOnly = true }).Pages[0].Entries,
            .. batches.Single().Events.SelectMany(change => new[] { change.Entry, change.Previous!.Value }),
        ];
        Assert.Equal(52, given.Length);
        Assert.All(given, entry => Assert.InRange(Math.Max(ArrayOf(entry.Key).Length, ArrayOf(entry.Value).Length), 1, entry.Key.Length + entry.Value.Length));
    }

    [Fact]
    public void A_large_value_is_shared_by_its_readers_and_by_a_put_that_keeps_it_also_after_cleaning()
    {
        var store = new StoreDriver();
        store.Do(Put("large", new byte[SlabValues.LargeBytesMin]));
        byte[] first = ValueArrayOf(store.Store, "large"u8);
        store.Do(Put("large", "", new PutOptions { KeepValue = true }));
        Slab before = store.Root.Rows.Slabs[0];
        for (int i = 0; i < 200; i++) store.Do(Put("other", new byte[1000]));
        store.Apply(new StoreCommand.Compact(store.Index));

        Assert.NotSame(before, store.Root.Rows.Slabs[0]);
        Assert.Same(first, ValueArrayOf(store.Store, "large"u8));
    }

    [Fact]
    public void Puts_that_keep_small_values_from_all_over_the_store_allocate_in_proportion_to_them()
    {
        var store = new StoreDriver(TreeNode.Capacity);
        foreach (int[] keys in Enumerable.Range(0, 10_000).Chunk(100)) store.Do(keys.Select(key => Put($"k{key}", new byte[300])));
        TxnOperation[] puts = [.. Enumerable.Range(0, 100).Select(number => Put($"k{(number % 10 * 1000) + number}", "", new PutOptions { KeepValue = true }))];

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int round = 0; round < 10; round++) store.Do(puts);

        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / (10 * puts.Length), 0, 5000);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1000, false)]
    public void A_large_value_stays_in_the_array_of_its_entry_unless_that_holds_much_else(int otherBytes, bool isShared)
    {
        var put = KeyValueCommand.Put("large"u8, new byte[SlabValues.LargeBytesMin]);
        byte[] array = new byte[SessionEnvelope.HeaderSize + put.Size + otherBytes];
        Memory<byte> payload = array.AsMemory(otherBytes);
        put.Write(payload.Span[SessionEnvelope.HeaderSize..]);
        var log = new RaftLog();
        log.Append(new Entry(new LogPosition(1, 1), EntryKind.Command, payload));
        var store = new KeyValueStore();

        ((IStore)store).Prepare(log, 1, 1);
        store.Apply(new(1), payload.Span[SessionEnvelope.HeaderSize..], new ArrayBufferWriter<byte>());
        store.Publish(1);

        Assert.Equal(isShared, ValueArrayOf(store, "large"u8) == array);
    }

    private static byte[] ValueArrayOf(KeyValueStore store, ReadOnlySpan<byte> key) =>
        store.TryGet(key, out KeyValueRecord? record) ? ArrayOf(record.Value) : throw new KeyNotFoundException();

    private static byte[] ArrayOf(ReadOnlyMemory<byte> bytes) => MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> segment) ? segment.Array! : [];

    /// <summary>
    /// The store is never idle here, so cleaning must keep up on its own. The last slab is excluded, since it is cleaned only when full.
    /// </summary>
    private static void CompactAndAssertBounds(StoreDriver store, int nodeSlots)
    {
        const int RowOverheadBytes = 24, PendingBytes = 8 << 10, SlabBytesLeast = 2 << 10;
        store.Apply(new StoreCommand.Compact(store.Do(Put("last", "")).Index));
        PublishedRoot root = store.Root;
        long liveBytes = root.LiveBytes + (root.Count * RowOverheadBytes);
        Slab[] slabs = root.Rows.Slabs[..^1].ToArray();
        Assert.InRange(slabs.Sum(slab => slab.Bytes), 0, (2 * liveBytes) + PendingBytes);
        Assert.InRange(slabs.Length, 0, 2 + Math.Max(liveBytes / SlabBytesLeast, root.Count / (new NodeFill(nodeSlots).SlabRowsMax / 8)));
    }
}
