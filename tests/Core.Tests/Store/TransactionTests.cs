using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using static DEngine.Txn;

namespace DEngine.Core.Tests.StateMachine.Store;

public sealed class TransactionTests
{
    private static readonly TxnRules Rules = new(keyBytesMax: 8, valueBytesMax: 8);

    private readonly StoreDriver _store = new();

    [Fact]
    public void Conditions_see_the_state_before_the_transaction_and_gets_see_its_earlier_writes()
    {
        _store.Do(Put("a", "1"), Put("b", "1"));
        TxnResult result = _store.Commit(Do(
            Put("a", "2", new() { WithPrevious = true }),
            If(Value("a").Is("1")).Then(Get(KeyRange.All), Delete("b", withPrevious: true)).Else(Put("wrong", "")),
            Get(KeyRange.All)));

        TxnResult nested = result.Responses[1].Nested!;
        Assert.Equal("1", result.Responses[0].Entry?.ValueText);
        Assert.Equal(["2", "1"], nested.Responses[0].Entries.Select(entry => entry.ValueText));
        Assert.Equal((1, "b"), (nested.Responses[1].Deleted, nested.Responses[1].Entry?.KeyText));
        Assert.Equal(["a"], result.Responses[2].Entries.Select(entry => entry.KeyText));
    }

    [Fact]
    public void An_absent_key_has_zeroes_and_no_value_and_a_range_must_hold_for_all_its_keys()
    {
        _store.Do(Put("k1", "x"), Put("k2", "y"));
        Assert.All([Version("none").Is(0), Absent(KeyRange.Prefix("none")), Value(KeyRange.Prefix("k")).IsGreaterThan("w")], Holds(true));
        Assert.All([Value("none").IsNot("x"), Value("none").Is(""), Value(KeyRange.Prefix("k")).Is("x"), Exists(KeyRange.Prefix("none"))], Holds(false));

        Action<TxnCondition> Holds(bool expected) => condition => Assert.Equal(expected, _store.Apply(If(condition).Then(Delete("other"))).Succeeded);
    }

    [Fact]
    public void A_rejected_transaction_changes_nothing()
    {
        long old = _store.Do(Put("a", "1")).Index;
        _store.Apply(new StoreCommand.Compact(_store.Do(Put("a", "2")).Index));
        _store.AdvanceTime(0, quota: 100);
        ulong digest = _store.Store.StateDigest;
        (TxnOperation Last, StoreStatus Status)[] rejected =
        [
            (Put("b", "", new() { Lease = 7 }), StoreStatus.LeaseNotFound),
            (Put("b", "", new() { KeepLease = true }), StoreStatus.KeyNotFound),
            (Get("a", new() { Revision = old }), StoreStatus.Compacted),
            (Get("a", new() { Revision = 1000 }), StoreStatus.FutureRevision),
            (Put("b", new byte[100]), StoreStatus.QuotaExceeded),
        ];
        Assert.All(rejected, rejection => Assert.Equal(rejection.Status, _store.Do(Delete("a"), Put("c", "1"), rejection.Last).Status));
        Assert.Equal(digest, _store.Store.StateDigest);
    }

    [Fact]
    public void A_range_of_too_many_keys_is_not_deleted_and_its_halves_are()
    {
        VersionedKeys keys = ((IStore)_store.Store).Engine.Keys;
        for (int i = 0; i <= StoreLimits.KeysPerRevisionMax; i++) keys.RestoreBase([(byte)(i >> 16), (byte)(i >> 8), (byte)i], [], new(1, 1, 1, 0));
        Assert.Equal(StoreStatus.TooManyKeys, _store.Do(Delete(KeyRange.All)).Status);
        Assert.True(_store.Apply(If(Exists(KeyRange.All)).Then(Delete("none"))).Succeeded);
        Assert.Equal(1 << 16, _store.Do(Delete(KeyRange.Prefix((byte[])[0]))).Detail);
    }

    [Fact]
    public void A_short_transaction_cannot_make_the_store_read_or_copy_without_bound()
    {
        string[] keys = [.. Enumerable.Range(0, 9).Select(key => $"{key}")];
        foreach (string key in keys) _store.Do(Put(key, new byte[1 << 20]));
        TxnOperation[] keeping = [.. keys.Select(key => Put(key, "", new() { KeepValue = true }))];
        Assert.Equal(StoreStatus.TooManyKeys, _store.Apply(If(Value(KeyRange.All).IsNot("x")).Then(Delete("0"))).Status);
        Assert.Equal(StoreStatus.TooManyKeys, _store.Do(keeping).Status);
        Assert.Equal(StoreStatus.Ok, _store.Do(keeping[1..]).Status);
    }

    [Fact]
    public void A_key_changes_once_in_a_branch_and_branches_exclude_each_other()
    {
        Txn either = If().Then(Put("a", "1")).Else(Put("a", "2"));
        Assert.All([either, Do(Delete("a"), Delete(KeyRange.All)), Do(either, Put("b", ""))], allowed => Assert.Null(Rules.Validate(allowed)));
        Assert.All(
            [Do(Put("a", ""), Put("a", "")), Do(Delete(KeyRange.All), Put("a", "")), Do(either, Delete("a")), Do(Do().Else(Put("a", "")), Do(Delete("a")))],
            twice => Assert.Equal(RequestErrorKind.DuplicateKey, Rules.Validate(twice)?.Kind));
    }

    [Fact]
    public void A_transaction_beyond_a_limit_is_rejected_before_it_is_sent_and_again_in_the_log()
    {
        Txn deep = Do(Put("a", ""));
        for (int i = 0; i < StoreLimits.DepthMax; i++) deep = Do(deep);
        Txn[] rejected =
        [
            deep, Do(Enumerable.Repeat(Get("a"), 129)), Do(Enumerable.Repeat(Do(Enumerable.Repeat(Get("a"), 30)), 30)), Do(Put("", "")),
            Do(Put("a", "", new() { TimeToLive = TimeSpan.FromMilliseconds(1) })), Do(Put("a", "", new() { Lease = 1, KeepLease = true })),
        ];
        Assert.All(rejected, transaction => Assert.NotNull(Rules.Validate(transaction)));
        Assert.All(rejected, transaction => Assert.Null(StoreReply.TryRead(_store.Apply(new StoreCommand.Transact(transaction).Encode().Span))));
        Assert.All([TimeSpan.Zero, TimeSpan.FromSeconds(-1), TimeSpan.MaxValue], timeToLive => Assert.NotNull(TxnRules.Validate(timeToLive)));
        Assert.Equal(RequestErrorKind.TooLarge, Rules.Validate(If(Value("a").Is("nine bytes")))?.Kind);
    }

    [Fact]
    public void Any_corrupt_command_is_applied_or_rejected_and_leaves_a_store_that_can_be_saved()
    {
        var random = new Random(1);
        StoreCommand[] commands =
        [
            new StoreCommand.Transact(If(Lease("a").IsNot(1), Value(KeyRange.All).IsNot("x"))
                .Then(Put("a", "1", new() { Lease = 1 }), Do(Delete(KeyRange.From("b"))))
                .Else(Put("b", "2", new() { TimeToLive = TimeSpan.FromSeconds(1) }),
                    Put("a", "", new() { KeepValue = true }), Get("a", new() { Revision = 3 }))),
            new StoreCommand.Grant(1, 500), new StoreCommand.Renew([1, 2]),
            new StoreCommand.Revoke(1), new StoreCommand.Compact(90), new StoreCommand.Maintain(9, 0),
        ];
        for (int i = 0; i < 5000; i++)
        {
            byte[] bytes = commands[random.Next(2) * random.Next(commands.Length)].Encode().Span.ToArray();
            for (int corruption = random.Next(3); corruption > 0; corruption--)
                bytes[random.Next(bytes.Length)] = (byte)random.Next(random.Next(2) == 0 ? 10 : 256);
            _store.Time += TimeSpan.FromMilliseconds(random.Next(100));
            byte[] reply = _store.Apply(bytes.AsSpan(0, random.Next(10) == 0 ? random.Next(bytes.Length) : bytes.Length));
            Assert.True(StoreReply.TryRead(reply) is not null || KeyValueReply.TryRead(reply, out _));
        }

        ulong digest = _store.Store.StateDigest;
        _store.Reload();
        Assert.Equal(digest, _store.Store.StateDigest);
    }
}
