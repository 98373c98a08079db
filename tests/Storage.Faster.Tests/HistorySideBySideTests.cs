using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Faster.KeyValue;
using DEngine.Storage.Tests;

namespace DEngine.Storage.Faster.Tests;

/// <summary>
/// Compares the FASTER store with the in-memory store at feature level 0.2. FASTER has so little memory that most values are read from its files.
/// </summary>
[Trait("Size", "Medium")]
public sealed class HistorySideBySideTests : IDisposable
{
    private const int Keys = 12;

    private readonly TemporaryDirectory _directory = new();
    private readonly KeyValueStore _memory = new();
    private readonly FasterKeyValueStore _faster;
    private readonly List<IStateMachine> _stores;
    private DeterministicRandom _random;
    private long _index = 1;

    public HistorySideBySideTests()
    {
        _faster = new FasterKeyValueStore(Path.Combine(_directory.Path, "first"), StoreFixture.Tiny);
        _stores = [_memory, _faster];
    }

    public void Dispose()
    {
        _faster.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Random_commands_give_the_same_replies_query_results_digests_and_snapshots_even_after_a_restore(ulong seed)
    {
        _random = new DeterministicRandom(seed);
        using var restored = new FasterKeyValueStore(Path.Combine(_directory.Path, "restored"), StoreFixture.Tiny);
        var statuses = new HashSet<StoreStatus>();
        for (int round = 1; round <= 20; round++)
        {
            for (int i = 0; i < 30; i++) statuses.Add(Apply(NextCommand()).Status);
            long revision = _random.Between(EngineOf(_memory).Header.CompactRevision, _index);
            var order = (RangeOrder)_random.Next(5);
            AssertAlike(store => Read(store, new RangeOptions { Revision = revision, OrderBy = order }));
            AssertAlike(store => Watch(store, revision));
            AssertAlike(store => Ask(store, new StoreQuery.Leases(long.MinValue)).Leases);
            AssertAlike<ulong>(store => [store.StateDigest, store.ComputeDigest()]);
            AssertAlike(store => Drain(store.Capture()));
            if (round != 10) continue;
            _stores.Add(Restore(restored, Drain(_memory.Capture())));
            _stores.Add(Restore(new KeyValueStore(), Drain(_faster.Capture())));
        }

        Assert.Superset(new HashSet<StoreStatus> { StoreStatus.Ok, StoreStatus.LeaseNotFound, StoreStatus.QuotaExceeded }, statuses);
    }

    [Fact]
    public void Old_values_stay_readable_until_a_compaction_frees_their_space()
    {
        long[] revisions = [.. Enumerable.Range(0, 500).Select(i => Put(ValueOf(i)))];
        for (int i = 0; i < revisions.Length; i += 7)
            Assert.Equal(ValueOf(i), Ask(_faster, RangeOf(new RangeOptions { Revision = revisions[i] })).Pages[0].Entries.Single().Value.ToArray());
        Assert.InRange(_faster.ValueBytes, 500_000, long.MaxValue);

        // Files are compacted in the background, while the store is being written to.
        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                Apply(new StoreCommand.Compact(Put([1])));
                return _faster.ValueBytes < 100_000;
            },
            TimeSpan.FromSeconds(60)));
        Assert.Equal(StoreStatus.Compacted, Ask(_faster, RangeOf(new RangeOptions { Revision = revisions[^1] })).Status);
    }

    [Fact]
    public void A_compaction_does_not_disturb_a_capture()
    {
        for (int i = 0; i < 300; i++) Put(ValueOf(i));
        List<string> expected = Drain(_memory.Capture());
        IStateCapture[] captures = [.. _stores.Select(store => store.Capture())];
        var piece = new ArrayBufferWriter<byte>();
        Assert.All(captures, capture => Assert.True(capture.WriteNext(piece)));

        for (int i = 0; i < 300; i++) Apply(new StoreCommand.Compact(Put(ValueOf(i))));
        Assert.NotEmpty(expected[1..]);
        Assert.All(captures, capture => Assert.Equal(expected[1..], Drain(capture)));
    }

    private static byte[] ValueOf(int number) => [.. BitConverter.GetBytes(number), .. new byte[996]];

    private static StoreEngine EngineOf(IStore store) => store.Engine;

    private static StoreQuery.Ranges RangeOf(RangeOptions options) => new([new RangeQuery(KeyRange.All, options)]);

    private static StoreResponse Ask(IStateMachine store, StoreQuery query) => ((IStore)store).Read(query, QueryReader.Execute);

    private static IEnumerable<string> Read(IStateMachine store, RangeOptions options) =>
        Ask(store, RangeOf(options)).Pages.Single().Entries.Select(entry => Show(entry));

    private static IEnumerable<string> Watch(IStateMachine store, long revision)
    {
        var cursor = new WatchCursor(new WatchRequest(KeyRange.All, new KeyWatchOptions { FromRevision = revision, WithPrevious = true }));
        List<WatchBatch> batches = [];
        Assert.Equal(StoreStatus.Ok, ((IStore)store).Read(batches, cursor.Read));
        return batches.SelectMany(batch => batch.Events).Select(change => $"{change.Type} {Show(change.Entry)} {Show(change.Previous)}");
    }

    private static string Show(KeyValueEntry? shown) =>
        shown is { } entry
            ? $"{entry.KeyText} {entry.Revision} {entry.CreateRevision} {entry.Version} {entry.Lease} {Convert.ToBase64String(entry.Value.Span)}"
            : "";

    /// <summary>Returns the remaining pieces of a capture, as base64.</summary>
    private static List<string> Drain(IStateCapture capture)
    {
        using (capture)
        {
            List<string> pieces = [];
            for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount())
                pieces.Add(Convert.ToBase64String(piece.WrittenSpan));
            return pieces;
        }
    }

    private IStateMachine Restore(IStateMachine store, List<string> pieces)
    {
        IStateRestore restore = store.BeginRestore();
        foreach (string piece in pieces) restore.Read(Convert.FromBase64String(piece));
        store.Restore(restore, _index);
        return store;
    }

    private void AssertAlike<T>(Func<IStateMachine, IEnumerable<T>> observe)
    {
        T[] expected = [.. observe(_memory)];
        foreach (IStateMachine store in _stores.Skip(1)) Assert.Equal(expected, observe(store));
    }

    private long Put(byte[] value) => Apply(new StoreCommand.Transact(Txn.Do(Txn.Put("key", value)))).Index;

    private StoreReply Apply(StoreCommand command)
    {
        _index++;
        var context = new ApplyContext(_index, Term: 1 + (_index / 200), TimeSpan.FromMilliseconds(20 * _index)) { Level = FeatureLevel.Second };
        byte[] bytes = command.Encode().Span.ToArray();
        var reply = new ArrayBufferWriter<byte>();
        AssertAlike(store =>
        {
            reply.ResetWrittenCount();
            ((IStore)store).Engine.OnSecondLevel(Math.Max(1, _index - 1));
            store.Apply(context, bytes, reply);
            store.Publish(_index);
            return reply.WrittenSpan.ToArray();
        });
        return StoreReply.TryRead(reply.WrittenSpan.ToArray()) ?? throw new InvalidOperationException($"{command} is no valid command.");
    }

    private StoreCommand NextCommand() => _random.Next(20) switch
    {
        0 or 1 => new StoreCommand.Grant(NextLease(), _random.Between(100, 2000)),
        2 => new StoreCommand.Renew([NextLease(), NextLease()]),
        3 => new StoreCommand.Revoke(NextLease()),
        4 => new StoreCommand.Compact(Math.Max(1, _index - _random.Next(150))),
        5 or 6 => new StoreCommand.Maintain(Math.Max(0, _index - 150), _random.Chance(0.3) ? 4000 : 0),
        _ => new StoreCommand.Transact(NextTransaction((int)_random.Next(Keys))),
    };

    /// <summary>Gives each operation of a branch its own keys, because a transaction may change a key only once.</summary>
    private Txn NextTransaction(int key) =>
        Txn.If(NextCondition()).Then(NextOperation(key), Txn.If(NextCondition()).Then(NextOperation(key + 2))).Else(NextOperation(key), NextOperation(key + 2));

    private TxnCondition NextCondition() => _random.Next(3) switch
    {
        0 => Txn.Value(KeyOf(_random.Next(Keys))).IsLessThan(NextValue()),
        1 => Txn.Value(KeyRange.All).IsNot(NextValue()),
        _ => Txn.Version(KeyOf(_random.Next(Keys))).IsLessThan(3),
    };

    private TxnOperation NextOperation(int key) => _random.Next(10) switch
    {
        0 => Txn.Delete(KeyRange.Between(KeyOf(key), KeyOf(key + 2)), withPrevious: true),
        1 => Txn.Get(KeyRange.From(KeyOf(key))),
        2 => Txn.Put(KeyOf(key), "", new PutOptions { KeepValue = true }),
        3 => Txn.Put(KeyOf(key), NextValue(), new PutOptions { Lease = NextLease() }),
        4 => Txn.Put(KeyOf(key), NextValue(), new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(_random.Between(100, 1000)) }),
        _ => Txn.Put(KeyOf(key), NextValue()),
    };

    private static string KeyOf(long number) => $"k{number:00}";

    private long NextLease() => _random.Between(1, 3);

    /// <summary>Returns a random value. Some values are empty, and some are larger than a page.</summary>
    private byte[] NextValue()
    {
        byte[] value = new byte[_random.Chance(0.1) ? 6000 * _random.Next(2) : _random.Next(800)];
        Array.Fill(value, (byte)_random.Next(256));
        return value;
    }
}
