using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Faster.KeyValue;
using DEngine.Storage.Tests;
using DEngine.Tests.Shared;
using Xunit.Abstractions;

namespace DEngine.Storage.Faster.Tests;

/// <summary>The FASTER store and the in-memory store give the same replies, digests, reads and snapshots for the same commands.</summary>
[Trait("Size", "Medium")]
public sealed class KeyValueSideBySideTests(ITestOutputHelper output)
{
    [Fact]
    public void The_same_commands_give_the_same_replies_digests_reads_and_snapshots_and_either_restores_the_other()
    {
        for (ulong seed = 1; seed <= 12; seed++) Compare(seed);
    }

    [Fact]
    public void Files_are_compacted_when_most_of_their_content_is_obsolete()
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        var memory = new KeyValueStore();
        var random = new DeterministicRandom(9);
        long largest = 0;
        for (long index = 1; index <= 20_000; index++)
        {
            Apply(RandomCommands.Next(ref random), index, store, memory);
            if (index % 10 != 0) continue;
            store.Publish(index);
            memory.Publish(index);
            largest = Math.Max(largest, store.ValueBytes);
        }

        output.WriteLine($"20,000 commands: at most {largest} bytes of values, {store.ValueBytes} at the end");
        Assert.Equal(memory.ComputeDigest(), store.ComputeDigest());
        Assert.Equal(memory.StateDigest, store.StateDigest);
        Assert.True(largest < 4_000_000, $"{largest}");
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(40, 1)]
    [InlineData(0, 40)]
    public void Files_stay_within_their_bound_however_fast_values_are_replaced(int cold, int hot)
    {
        using var directory = new TemporaryDirectory();
        FasterKeyValueOptions options = new() { PageBytes = 64 << 10, MemoryBytes = 256 << 10, SegmentBytes = 1 << 20, GarbageBytes = 1 << 20 };
        using var store = new FasterKeyValueStore(directory.Path, options);
        var memory = new KeyValueStore();
        var random = new DeterministicRandom(4);
        byte[] value = new byte[100_000];
        long largest = 0;
        for (long index = 1; index <= TestSize.Of(500, 2000); index++)
        {
            Array.Fill(value, (byte)index);
            Apply(Bytes(KeyValueCommand.Put([(byte)(index <= cold ? hot + index : random.Next(hot))], value)), index, store, memory);
            store.Publish(index);
            largest = Math.Max(largest, store.ValueBytes);
        }

        output.WriteLine($"at most {largest} bytes for {(cold + hot) * value.Length}");
        Assert.InRange(largest, 0, (3 * (cold + hot) * value.Length) + (2 * options.GarbageBytes) + options.MemoryBytes);
        Assert.Equal(memory.ComputeDigest(), store.ComputeDigest());
    }

    [Theory]
    [InlineData(270_000)]
    [InlineData(1 << 20)]
    public void Large_values_have_little_storage_overhead(int bytes)
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path);
        for (byte key = 1; key <= 30; key++) store.Apply(new(key), Bytes(KeyValueCommand.Put([key], new byte[bytes])), new ArrayBufferWriter<byte>());
        output.WriteLine($"{store.ValueBytes / (30.0 * bytes):F3} times");
        Assert.InRange(store.ValueBytes / (30.0 * bytes), 1, 1.07);
    }

    [Fact]
    public void Keys_of_one_revision_keep_their_own_values()
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        List<byte[]> pieces = [];
        for (byte key = 1; key <= 2; key++)
        {
            var one = new KeyValueStore();
            one.Apply(new(1), Bytes(KeyValueCommand.Put([key], [key])), new ArrayBufferWriter<byte>());
            one.Publish(1);
            pieces.AddRange(Snapshot(one));
        }

        Restore(store, pieces, 1);
        for (byte key = 1; key <= 2; key++) Assert.True(store.TryGet([key], out KeyValueRecord? record) && record.Value.Span[0] == key);
    }

    [Fact]
    public async Task A_file_that_cannot_be_written_is_reported_even_while_writing_a_value_larger_than_memory()
    {
        using var directory = new TemporaryDirectory();
        var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        Directory.CreateDirectory(Path.Combine(directory.Path, "values-1-00000000.seg"));
        Task put = Task.Run(() => store.Apply(new(1), Bytes(KeyValueCommand.Put([1], new byte[100_000])), new ArrayBufferWriter<byte>()));
        await Assert.ThrowsAsync<IOException>(() => put.WaitAsync(TimeSpan.FromSeconds(60)));
        store.Dispose();
    }

    [Fact]
    public void Values_larger_than_a_page_are_kept_and_replaced()
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        var memory = new KeyValueStore();
        for (long index = 1; index <= 40; index++)
        {
            byte[] value = new byte[30_000 + index];
            value[^1] = (byte)index;
            Apply(Bytes(KeyValueCommand.Put([(byte)(index % 3)], value)), index, store, memory);
            store.Publish(index);
            memory.Publish(index);
            Assert.True(store.TryGet([(byte)(index % 3)], out KeyValueRecord? record) && record.Value.Span.SequenceEqual(value));
        }

        Assert.Equal(memory.ComputeDigest(), store.ComputeDigest());
        Assert.Equal(memory.StateDigest, store.StateDigest);
    }

    [Fact]
    public void A_corrupted_value_file_is_detected_and_its_values_are_never_returned()
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        for (long index = 1; index <= 100; index++)
            store.Apply(new(index), Bytes(KeyValueCommand.Put([(byte)index], Enumerable.Repeat((byte)7, 900).ToArray())), new ArrayBufferWriter<byte>());
        store.Publish(100);
        foreach (string path in Directory.GetFiles(directory.Path, "values-*"))
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            // The offsets fall in the middle of the values' bytes.
            for (long at = 500; at < file.Length; at += 1000)
            {
                file.Position = at;
                file.WriteByte(0x55);
            }
        }

        Assert.Throws<StorageDamagedException>(() =>
        {
            for (int key = 1; key <= 100; key++)
            {
                Assert.True(store.TryGet([(byte)key], out KeyValueRecord? record));
                Assert.DoesNotContain(record.Value.ToArray(), value => value != 7);
            }
        });
    }

    [Fact]
    public async Task Readers_on_many_threads_see_consistent_states_while_the_loop_writes()
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        using var stop = new CancellationTokenSource();
        using var reading = new CountdownEvent(4);
        long index = 0;
        // The readers get dedicated threads, because a busy thread pool might start them only after all writes have finished.
        Task[] readers = [.. Enumerable.Range(0, reading.InitialCount).Select(_ => Task.Factory.StartNew(Read, TaskCreationOptions.LongRunning))];
        for (int round = 0; round < 250; round++)
        {
            byte[] value = new byte[700];
            BitConverter.TryWriteBytes(value, round);
            for (int key = 0; key < 8; key++) store.Apply(new(++index), Bytes(KeyValueCommand.Put([(byte)key], value)), new ArrayBufferWriter<byte>());
            store.Publish(index);
            if (round == 0) reading.Wait();
        }

        await stop.CancelAsync();
        await Task.WhenAll(readers);

        // In every published state, all keys have the same value. The values are large enough to be read from files.
        void Read()
        {
            reading.Signal();
            var records = new List<KeyValueRecord>();
            long seen = 0;
            while (!stop.IsCancellationRequested)
            {
                long next = ReadState(store, records);
                Assert.True(next >= seen, "states do not go back");
                seen = next;
            }

            Assert.Equal(index, ReadState(store, records));
        }
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2999, 2)]
    [InlineData(3003, 3)]
    [InlineData(long.MaxValue, 5)]
    public void A_scan_page_ends_at_its_byte_limit_but_has_at_least_one_record(long bytesMax, int expected)
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(directory.Path, StoreFixture.Tiny);
        var memory = new KeyValueStore();
        for (byte key = 1; key <= 5; key++) Apply(Bytes(KeyValueCommand.Put([key], new byte[1000])), key, store, memory);
        store.Publish(5);
        memory.Publish(5);
        foreach (IKeyValueReader reader in new IKeyValueReader[] { memory, store })
        {
            var page = new List<KeyValueRecord>();
            KeyValueScan scan = reader.Scan([], [], 100, bytesMax, page);
            Assert.Equal((expected, expected < 5), (page.Count, scan.HasMore));
            Assert.All(page, record => Assert.Equal(1000, record.Value.Length));
            page.Clear();
            Assert.False(reader.Scan([], [(byte)expected], 100, long.MaxValue, page).HasMore);
            Assert.Equal(5 - expected, page.Count);
        }
    }

    private static long ReadState(FasterKeyValueStore store, List<KeyValueRecord> records)
    {
        records.Clear();
        KeyValueScan scan = store.Scan([], [], 100, long.MaxValue, records);
        Assert.True(records.Count is 0 or 8, $"{records.Count} keys");
        Assert.True(records.All(record => record.Value.Span.SequenceEqual(records[0].Value.Span)), "one state");
        return scan.AppliedIndex;
    }

    private static void Compare(ulong seed)
    {
        using var directory = new TemporaryDirectory();
        using var store = new FasterKeyValueStore(Path.Combine(directory.Path, "one"), StoreFixture.Tiny);
        using var other = new FasterKeyValueStore(Path.Combine(directory.Path, "other"), StoreFixture.Tiny);
        var memory = new KeyValueStore();
        var random = new DeterministicRandom(seed);
        long index = 0;
        for (int run = 0; run < 60; run++)
        {
            for (long count = random.Next(12); count > 0; count--) Apply(RandomCommands.Next(ref random), ++index, store, memory);
            index++;
            store.Publish(index);
            memory.Publish(index);
            if (run % 10 == 9) Assert.Equal(StoreFixture.Describe(memory), StoreFixture.Describe(store));
        }

        Assert.Equal(memory.ComputeDigest(), store.ComputeDigest());
        Assert.Equal(memory.StateDigest, store.StateDigest);
        List<byte[]> pieces = Snapshot(memory);
        Assert.Equal(pieces, Snapshot(store));
        Restore(other, pieces, index);
        var second = new KeyValueStore();
        Restore(second, Snapshot(other), index);
        Assert.Equal(memory.ComputeDigest(), other.ComputeDigest());
        Assert.Equal(memory.StateDigest, other.StateDigest);
        Assert.Equal(memory.ComputeDigest(), second.ComputeDigest());
        Assert.Equal(memory.StateDigest, second.StateDigest);
        for (int i = 0; i < 50; i++)
        {
            byte[] command = RandomCommands.Next(ref random);
            Apply(command, ++index, store, memory);
            Apply(command, index, other, second);
        }

        Assert.Equal(memory.ComputeDigest(), other.ComputeDigest());
        Assert.Equal(memory.StateDigest, other.StateDigest);
        Assert.Equal(memory.ComputeDigest(), second.ComputeDigest());
        Assert.Equal(memory.StateDigest, second.StateDigest);
    }

    private static void Apply(byte[] command, long index, FasterKeyValueStore one, KeyValueStore other)
    {
        var reply = new ArrayBufferWriter<byte>();
        var otherReply = new ArrayBufferWriter<byte>();
        one.Apply(new(index), command, reply);
        other.Apply(new(index), command, otherReply);
        Assert.Equal(otherReply.WrittenSpan.ToArray(), reply.WrittenSpan.ToArray());
    }

    private static List<byte[]> Snapshot(IStateMachine machine)
    {
        using IStateCapture capture = machine.Capture();
        var pieces = new List<byte[]>();
        var piece = new ArrayBufferWriter<byte>();
        while (capture.WriteNext(piece))
        {
            pieces.Add(piece.WrittenSpan.ToArray());
            piece.ResetWrittenCount();
        }

        return pieces;
    }

    private static void Restore(IStateMachine machine, List<byte[]> pieces, long index)
    {
        IStateRestore restore = machine.BeginRestore();
        foreach (byte[] piece in pieces) restore.Read(piece);
        machine.Restore(restore, index);
    }

    private static byte[] Bytes(in KeyValueCommand command)
    {
        byte[] bytes = new byte[command.Size];
        command.Write(bytes);
        return bytes;
    }
}
