using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Generates one store request. It uses a few keys under their own prefix, so that requests conflict with each other but do not touch the registers.
/// </summary>
/// <param name="random">The operation's random stream.</param>
/// <param name="known">The newest state of the store that the client knows.</param>
/// <param name="lease">The client's lease, which may have expired, or 0 if it has none.</param>
internal sealed class StoreRequestGenerator(DeterministicRandom random, (long Index, long Revision, long CompactRevision) known, long lease)
{
    public const string Prefix = "s/";

    private DeterministicRandom _random = random;

    /// <summary>The nodes' limits. If there are any, requests use every option, and some are invalid or beyond the limits.</summary>
    public RequestModel? Limits { get; init; }

    /// <summary>Whether some values are so long that the store keeps them in arrays of their own.</summary>
    public bool HasLargeValues { get; init; }

    public bool Chance(double probability) => _random.Chance(probability);

    public int Next(int exclusiveMax) => (int)_random.Next(exclusiveMax);

    public long TimeToLiveMs() => _random.Between(StoreLimits.TimeToLiveMsMin, Chance(0.7) ? 600 : 3000);

    /// <summary>Generates a revision. It is usually near a boundary: the compaction revision, the last change, or the applied index.</summary>
    public long Revision() => Math.Max(1, Next(5) switch
    {
        0 => known.CompactRevision + OneOf(-1, 0, 0, 1),
        1 => known.Revision,
        2 => known.Index + OneOf(-1, 0, 1, 2, 8),
        _ => known.Index - _random.Next(Math.Max(1, known.Index - known.CompactRevision)),
    });

    /// <param name="name">A key that does not exist. The transaction compares or reads it, which makes the command unique.</param>
    public StoreCommand Transaction(string name)
    {
        while (true)
        {
            Txn generated = Rarely(0.15) ? Txn.Do(ExtremeOperations()) : Transaction(writes: true, depth: 0);
            Txn named = Rarely(0.5) ? Txn.If(generated.Conditions).Then(generated.Success).Else([.. generated.Failure, Txn.Get(name)])
                : Txn.If([Txn.Absent(name), .. generated.Conditions]).Then(generated.Success).Else(generated.Failure);

            // The native client validates a transaction before it sends it, but other clients may not.
            RequestError? error = TxnRules.ForLog.Validate(named);
            if (Limits is not null) RequestLimitsChecker.OnValidated(error, RequestModel.Unlimited.Allows(named));
            if (error is null || Rarely(0.15)) return new StoreCommand.Transact(named);
        }
    }

    /// <summary>Generates a lease command. Clients choose some lease ids themselves, so that ids collide.</summary>
    public StoreCommand LeaseCommand() =>
        lease == 0 || Chance(0.1) ? new StoreCommand.Grant(OneOf(0, 0, 0, 1, 2), TimeToLiveMs())
        : Chance(0.85) ? new StoreCommand.Renew(Chance(0.8) ? [lease] : [lease, 1])
        : new StoreCommand.Revoke(lease);

    public StoreQuery Query() => Next(8) switch
    {
        0 => new StoreQuery.Leases(FromId: 0),
        1 => new StoreQuery.Lease(lease, KeysAfter: ReadOnlyMemory<byte>.Empty),
        2 or 3 => new StoreQuery.Evaluate(Transaction(writes: false, depth: 0)),
        _ => new StoreQuery.Ranges(Some(1, 3, () => new RangeQuery(Range(), Options(past: 0.8)))),
    };

    /// <summary>Generates a query for a later page, about times, or about users and roles.</summary>
    public StoreQuery RareQuery() => Next(8) switch
    {
        0 => new StoreQuery.Leases(FromId: lease + Next(2)),
        1 => new StoreQuery.Lease(lease, Chance(0.2) ? (ReadOnlyMemory<byte>?)null : StoreBytes.Encode(Key())),
        2 or 3 => new StoreQuery.Scan(
            StoreBytes.Encode(OneOf("", "k", Prefix, $"{Prefix}1")), StoreBytes.Encode(OneOf("", "k0", Key(), Key())),
            OneOf(1, 2, 1000), OneOf(1, 100, 1 << 20)),
        4 => new StoreQuery.TimeOf(Revision()),
        5 when Rarely(0.3) => new StoreQuery.Ranges([.. Enumerable.Repeat(new RangeQuery(Key(), RangeOptions.Default), (4 * Limits!.OperationsMax) + Next(2))]),
        _ => new StoreQuery.Users(OneOf(Enum.GetValues<AccessQueryKind>()), OneOf(AccessGenerator.User, AccessGenerator.Role, "nobody")),
    };

    public WatchRequest Watch() => new(
        Chance(0.3) ? KeyRange.All : Range(),
        new KeyWatchOptions { FromRevision = Revision(), WithPrevious = Chance(0.6), SkipPuts = Chance(0.1), SkipDeletes = Chance(0.1) });

    private T OneOf<T>(params ReadOnlySpan<T> choices) => choices[Next(choices.Length)];

    private T[] Some<T>(int min, int max, Func<T> generate) => [.. Enumerable.Range(0, min + Next(max - min + 1)).Select(_ => generate())];

    /// <summary>Decides whether to do something that only runs with <see cref="Limits"/> do.</summary>
    private bool Rarely(double probability) => Limits is not null && Chance(probability);

    private string Key() => Rarely(0.4) ? LongKey() : $"{Prefix}{Next(3)}{OneOf("", "a", "b")}";

    /// <summary>Generates a key with a long common prefix. It has the maximum length, or in a few cases exceeds it.</summary>
    private string LongKey() => $"{Prefix}1".PadRight(Limits!.KeyBytesMax - 2 + (Chance(0.03) ? OneOf(1, 2, 200) : 0), '-') + $"{Next(4)}{OneOf("a", "b")}";

    /// <summary>Generates operations that are at a limit or just beyond it, or that have options which exclude each other.</summary>
    private TxnOperation[] ExtremeOperations() => Next(10) switch
    {
        < 2 => Reads(Limits!.OperationsMax + OneOf(-1, 0, 1)),
        2 => [.. Enumerable.Range(0, 3 + Next(2)).Select(_ => Txn.Do(Reads(Limits!.OperationsMax / 2)).Else(Reads(Limits.OperationsMax / 2)))],
        3 => [Enumerable.Range(0, 15 + Next(2)).Aggregate(Put(), (inner, _) => Txn.Do(inner))],
        4 => [Txn.Put(Key(), new string('v', Limits!.ValueBytesMax + (HasLargeValues && Limits.ValueBytesMax < 5000 ? Next(2) : 1)))],
        5 => Chance(0.5) ? [] : [Txn.Put("", Value())],
        < 8 => [Txn.Get(Range(), OneOf<RangeOptions>(
            new() { Limit = OneOf(0, StoreLimits.PageEntriesMax, StoreLimits.PageEntriesMax + 1) },
            new() { OrderBy = (RangeOrder)5 }, new() { MinRevision = -1 }))],
        _ => [Txn.Put(Key(), Value(), new()
        {
            KeepValue = Chance(0.3),
            KeepLease = Chance(0.3),
            Lease = Chance(0.3) ? lease : 0,
            TimeToLive = Chance(0.4) ? null
                : TimeSpan.FromMilliseconds(OneOf(StoreLimits.TimeToLiveMsMin - 1, TimeToLiveMs(), StoreLimits.TimeToLiveMsMax + 1)),
        })],
    };

    private static TxnOperation[] Reads(int count) => [.. Enumerable.Repeat(Txn.Get($"{Prefix}0"), count)];

    /// <summary>Generates a value. The lengths include the longest that stays in its row, and longer ones, which a paged store has to read from disk.</summary>
    private string Value() => new((char)('a' + Next(3)), HasLargeValues && Chance(0.04) ? SlabValues.LargeBytesMin - Next(2)
        : OneOf(0, 1, 1, Row.ShortValueBytesMax, Row.ShortValueBytesMax + 1, Row.ShortValueBytesMax + 1, 90));

    private KeyRange Range() => Next(5) switch
    {
        0 => KeyRange.Prefix(Prefix),
        1 => KeyRange.Prefix($"{Prefix}{Next(3)}"),
        2 => Rarely(0.4) ? KeyRange.From(Key()) : KeyRange.Between(Key(), Key()),
        _ => KeyRange.Key(Key()),
    };

    private Txn Transaction(bool writes, int depth) =>
        Txn.If(Some(0, 2, Condition)).Then(Some(1, 4, () => Operation(writes, depth))).Else(Some(0, 2, () => Operation(writes, depth)));

    private TxnCondition Condition()
    {
        var target = (CompareTarget)Next(5);
        long number = Chance(0.3) ? 0 : target == CompareTarget.Version ? Next(4) : target == CompareTarget.Lease ? lease : Revision();
        return new TxnCondition(Range(), target, (CompareResult)Next(4), target == CompareTarget.Value ? 0 : number, target == CompareTarget.Value
            ? StoreBytes.Encode(Value())
            : default);
    }

    private TxnOperation Operation(bool writes, int depth) => Next(10) switch
    {
        0 when depth < 2 => Transaction(writes, depth + 1),
        < 6 when writes => Put(),
        < 8 when writes => Txn.Delete(Range(), withPrevious: Chance(0.5)),
        _ => Txn.Get(Range(), Options(past: 0.2)),
    };

    private TxnOperation Put()
    {
        var options = new PutOptions { WithPrevious = Chance(0.4), KeepValue = Chance(0.08) };
        return Txn.Put(Key(), options.KeepValue ? "" : Value(), Next(12) switch
        {
            0 => options with { KeepLease = true },
            1 => options with { TimeToLive = TimeSpan.FromMilliseconds(TimeToLiveMs()) },
            < 5 => options with { Lease = lease },
            _ => options,
        });
    }

    private RangeOptions Options(double past) => new()
    {
        Revision = Chance(past) ? Revision() : 0,
        Limit = OneOf(1, 2, 1000, 1000),
        OrderBy = Chance(0.5) ? RangeOrder.Key : (RangeOrder)Next(5),
        Descending = Chance(0.3),
        KeysOnly = Chance(0.2),
        WithCount = Chance(0.3),
        CountOnly = Chance(0.1),
        MinRevision = Filter(),
        MaxRevision = Filter(),
        MinCreateRevision = Filter(),
        MaxCreateRevision = Filter(),
    };

    private long Filter() => Chance(0.1) ? Revision() : 0;
}
