using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.KeyValue;

/// <summary>
/// A write may replace a record or a leaf in a tree node that readers hold, and no reader may observe that. A "run" is the sequence of commands
/// between two publications of the state.
/// </summary>
public sealed class OverwriteTests
{
    private readonly KeyValueStore _store = new(KeyValueStore.PieceBytes, new NodeFill(8));
    private readonly ArrayBufferWriter<byte> _reply = new();
    private long _index;

    [Theory]
    [InlineData(false, "/pods/")]
    [InlineData(true, "/pods/")]
    [InlineData(true, "/registry/pods/kube-system/")]
    public void Reads_show_what_was_published_and_views_stay_as_they_were(bool hasHistory, string folder)
    {
        if (hasHistory) ((IStore)_store).Engine.OnSecondLevel(++_index);
        var random = new DeterministicRandom(1);
        SortedDictionary<string, long> applied = new(StringComparer.Ordinal), published = new(StringComparer.Ordinal);
        List<(KeyValueView View, KeyValuePair<string, long>[] Expected)> views = [];
        for (int step = 0; step < 20_000; step++)
        {
            // These keys are prefixes of each other, end in zeros, or differ only far beyond the part that a node stores.
            string key = folder
                + string.Concat(Enumerable.Range(0, (int)random.Between(0, 4)).Select(_ => random.Between(0, 2) switch { 0 => "\0", 1 => "b", _ => "long" }));
            Assert.Equal(published.GetValueOrDefault(key), _store.TryGet(Encoding.UTF8.GetBytes(key), out KeyValueRecord? record) ? record.ModifyRevision : 0);
            if (random.Chance(0.1) && applied.Remove(key)) Apply(KeyValueCommand.Delete(Encoding.UTF8.GetBytes(key)));
            else applied[key] = Put(key);
            if (hasHistory && random.Chance(0.05)) CompactAll();
            if (random.Chance(0.02)) views.Add((_store.View(), [.. published]));
            if (!random.Chance(0.2)) continue;
            _store.Publish(_index);
            published = new(applied, StringComparer.Ordinal);
        }

        _store.Validate();
        foreach ((KeyValueView view, KeyValuePair<string, long>[] expected) in views)
        {
            List<KeyValueRecord> records = [];
            view.Scan([], [], int.MaxValue, records);
            Assert.Equal(expected, records.Select(record => KeyValuePair.Create(Encoding.UTF8.GetString(record.Key.Span), record.ModifyRevision)));
        }
    }

    [Fact]
    public void A_long_run_is_hidden_until_it_is_published()
    {
        long first = Put("key");
        _store.Publish(_index);
        for (int i = 0; i < 3_000; i++) Put("key");
        Assert.Equal(first, RevisionOf("key"u8));
        _store.Publish(_index);
        Assert.Equal(_index, RevisionOf("key"u8));
    }

    /// <summary>Each run puts a, deletes and puts b, and puts a again.</summary>
    [Fact]
    public async Task A_reader_on_another_thread_sees_only_complete_runs()
    {
        const int Reads = 200_000;
        for (int i = 0; i < 40; i++) Put($"a{i}");
        Run();
        Task reader = Task.Factory.StartNew(Read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        while (!reader.IsCompleted) Run();
        await reader;

        void Run()
        {
            Put("a");
            Apply(KeyValueCommand.Delete("b"u8));
            Put("b");
            Put("a");
            _store.Publish(_index);
        }

        void Read()
        {
            for (long i = 0, last = 0; i < Reads; i++)
            {
                long revision = RevisionOf("a"u8);
                Assert.True(revision % 4 == 0 && revision >= last && RevisionOf("b"u8) % 4 == 3,
                    "a read shows a published state, and no older one than before");
                last = revision;
                if (i % 16 != 0) continue;
                KeyValueView view = _store.View();
                Assert.True(view.TryGet("a"u8, out KeyValueRecord? a) && a.ModifyRevision == view.AppliedIndex);
                Assert.True(view.TryGet("b"u8, out KeyValueRecord? b) && b.ModifyRevision == view.AppliedIndex - 1);
            }
        }
    }

    private long RevisionOf(ReadOnlySpan<byte> key) => _store.TryGet(key, out KeyValueRecord? record) ? record.ModifyRevision : 0;

    private long Put(string key) => Apply(KeyValueCommand.Put(Encoding.UTF8.GetBytes(key), "value"u8));

    private void CompactAll() => Apply(new StoreCommand.Maintain(_index, 0).Encode().Fill(0, 0, 0).Span[SessionEnvelope.HeaderSize..]);

    private long Apply(KeyValueCommand command)
    {
        byte[] bytes = new byte[command.Size];
        command.Write(bytes);
        return Apply(bytes);
    }

    private long Apply(ReadOnlySpan<byte> command)
    {
        _reply.ResetWrittenCount();
        _store.Apply(new(++_index), command, _reply);
        return _index;
    }
}
