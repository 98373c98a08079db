using System.Buffers;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Tests.Shared;

namespace DEngine.Core.Tests.Wire;

/// <summary>Tests the attachments of query and watch messages. The samples use every field, and also serve as golden frames.</summary>
public sealed class StoreCodecTests
{
    private static readonly KeyValueEntry Stored = new("key"u8.ToArray(), "value"u8.ToArray(), 44) { CreateRevision = 12, Version = 3, Lease = -5 };

    private static readonly RangeOptions Options = new()
    {
        Revision = 300,
        Limit = 7,
        OrderBy = RangeOrder.Value,
        Descending = true,
        WithCount = true,
        MinRevision = 1,
        MaxRevision = 2,
        MinCreateRevision = 3,
        MaxCreateRevision = 4,
    };

    internal static StoreQuery[] Queries =>
    [
        new StoreQuery.Ranges([new RangeQuery(KeyRange.Prefix("a"), Options) { BeforeStep = 2 }, new RangeQuery("b", RangeOptions.Default)]),
        new StoreQuery.Evaluate(Txn.If(Txn.Exists("a")).Then(Txn.Get("b")).Else(Txn.Do(Txn.Get(KeyRange.All)))),
        new StoreQuery.Lease(-5, "key"u8.ToArray()),
        new StoreQuery.Leases(long.MinValue),
    ];

    internal static WatchRequest Watch => new(KeyRange.Between("a", "c"), new() { FromRevision = 300, WithPrevious = true, SkipDeletes = true }) { Offset = 9 };

    internal static WatchBatch Batch =>
        new(44, [new KeyEvent(KeyEventType.Put, Stored), new KeyEvent(KeyEventType.Delete, new("key"u8.ToArray(), default, 44), Stored)]) { Offset = 2 };

    internal static StoreResponse SampleResponse => new(StoreStatus.Ok, 50, 44, 10)
    {
        More = true,
        Reply = new StoreReply(StoreStatus.Ok, true, 50, 44, [1, 0]),
        Pages = [new RangeResult([Stored], true, 8, 49) { StoreRevision = 44 }, new RangeResult([], false, null, 50)],
        Leases = [new LeaseInfo(-5, TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(4)) { KeyCount = 2, Keys = [Stored.Key] }],
    };

    internal static byte[] Bytes(object value)
    {
        if (value is StoreQuery query) return StoreCodec.Encode(query).ToArray();
        if (value is WatchRequest watch) return StoreCodec.Encode(watch).ToArray();
        var bytes = new ArrayBufferWriter<byte>();
        if (value is StoreResponse response) StoreCodec.Write(new FieldWriter(bytes), response);
        else StoreCodec.Write(new FieldWriter(bytes), (WatchBatch)value);
        return bytes.WrittenSpan.ToArray();
    }

    [Fact]
    public void Every_value_survives_a_round_trip_and_truncated_or_padded_bytes_are_rejected()
    {
        foreach ((byte[] bytes, Func<byte[], object?> read) in Samples())
        {
            Assert.Equal(bytes, Bytes(read(bytes)!));
            Assert.Null(read([.. bytes, 0]));
            for (int length = 0; length < bytes.Length; length++) Assert.Null(read(bytes[..length]));
        }
    }

    [Fact]
    public void Corrupt_bytes_are_rejected_or_decode_to_a_value_that_can_be_sent_again() => Seeds.Check(300, random =>
    {
        var dice = new TestDice(random);
        foreach ((byte[] bytes, Func<byte[], object?> read) in Samples())
        {
            for (int left = dice.Between(1, 3); left > 0; left--) bytes[dice.Below(bytes.Length)] = (byte)dice.Below(256);
            if (read(bytes) is { } value) Assert.Equal(Bytes(value), Bytes(read(Bytes(value))!));
        }
    });

    [Fact]
    public void A_query_neither_writes_nor_names_more_ranges_than_a_transaction_can()
    {
        Assert.Null(StoreCodec.TryReadQuery(Bytes(new StoreQuery.Evaluate(Txn.Do(Txn.Get("a")).Else(Txn.Do(Txn.Delete("a")))))));
        RangeQuery[] ranges = [.. Enumerable.Repeat(new RangeQuery("a", RangeOptions.Default), StoreLimits.PartsCeiling + 1)];
        Assert.NotNull(StoreCodec.TryReadQuery(Bytes(new StoreQuery.Ranges(ranges[1..]))));
        Assert.Null(StoreCodec.TryReadQuery(Bytes(new StoreQuery.Ranges(ranges))));
    }

    private static IEnumerable<(byte[] Bytes, Func<byte[], object?> Read)> Samples()
    {
        foreach (StoreQuery query in Queries) yield return (Bytes(query), bytes => StoreCodec.TryReadQuery(bytes));
        yield return (Bytes(new StoreQuery.Lease(1, null)), bytes => StoreCodec.TryReadQuery(bytes));
        yield return (Bytes(Watch), bytes => StoreCodec.TryReadWatch(bytes));
        yield return (Bytes(SampleResponse), bytes => StoreCodec.TryReadResponse(bytes));
        yield return (Bytes(Batch), bytes => StoreCodec.TryReadBatch(bytes));
    }
}
