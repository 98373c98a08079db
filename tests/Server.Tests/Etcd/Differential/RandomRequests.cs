using DEngine.Server.Tests.Etcd.Support;
using Etcdserverpb;
using Google.Protobuf;
using static Etcdserverpb.Compare.Types;
using static Etcdserverpb.RangeRequest.Types;
using static Etcdserverpb.WatchCreateRequest.Types;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>Requests with every option, valid or not, in etcd's revisions.</summary>
internal sealed class RandomRequests(Random random, RevisionMap revisions)
{
    /// <summary>A revision distance that no run reaches. The two stores would reach a nearer future revision at different changes.</summary>
    private const long Far = 1_000_000;

    /// <summary>There are at most 12 keys, because etcd's sort keeps equal entries in key order only up to that many.</summary>
    private static readonly string[] Keys = ["\0", "a", "a\0", "a/1", "a/2", "a\xff", "b", "b/1", "c", "\x80", "\xff", "\xff\xff"];

    private static readonly string[] Values = ["", "0", "1", "10", "x", "\0", "\xff\xfe"];

    private static readonly long[] Leases = [1, 2, 3, -4, long.MaxValue];

    public static ByteString BeyondAllKeys { get; } = Bytes.Of("\xff\xff\xff");

    /// <summary>The revision of the last compaction.</summary>
    public long Compacted { get; set; }

    public IMessage Next() => random.Next(100) switch
    {
        < 22 => Put(),
        < 46 => Range(),
        < 51 => Delete(),
        < 82 => Transaction(depth: 0),
        < 83 => Oversized(),
        < 85 => new CompactionRequest { Revision = Revision(nearFuture: true), Physical = OneIn(2) },
        < 86 => new LeaseGrantRequest { TTL = Pick<long>(-1, 0, 1, 3600) },
        < 91 => new LeaseGrantRequest { ID = Pick(Leases), TTL = Pick<long>(3600, 3600, 7200, 9_000_000_000, 9_000_000_001) },
        < 93 => new LeaseRevokeRequest { ID = AnyLease() },
        < 95 => new LeaseKeepAliveRequest { ID = AnyLease() },
        < 99 => new LeaseTimeToLiveRequest { ID = AnyLease(), Keys = OneIn(2) },
        _ => new LeaseLeasesRequest(),
    };

    public WatchCreateRequest Watch()
    {
        WatchCreateRequest watch = new()
        {
            Key = Key(),
            RangeEnd = RangeEnd(),
            StartRevision = OneIn(3) ? 0 : Math.Max(0, Revision(nearFuture: true)),
            PrevKv = OneIn(2),
            WatchId = OneIn(3) ? random.Next(3) : 0,
            Fragment = OneIn(4),
        };
        if (OneIn(5)) watch.Filters.Add(FilterType.Noput);

        // etcd 3.4 loses the deletions and previous values of the very revision that it has compacted to. DEngine keeps them.
        bool beginsAtCompaction = Compacted > 0 && watch.StartRevision == Compacted;
        if (OneIn(5) || beginsAtCompaction) watch.Filters.Add(FilterType.Nodelete);
        if (beginsAtCompaction) watch.PrevKv = false;
        return watch;
    }

    private PutRequest Put()
    {
        bool ignoresValue = OneIn(12), ignoresLease = OneIn(12);
        return new()
        {
            Key = Key(),
            Value = ignoresValue && !OneIn(5) ? ByteString.Empty : Bytes.Of(Pick(Values)),
            Lease = OneIn(ignoresLease ? 8 : 4) ? Pick(Leases) : 0,
            PrevKv = OneIn(2),
            IgnoreValue = ignoresValue,
            IgnoreLease = ignoresLease,
        };
    }

    private RangeRequest Range() => new()
    {
        Key = OneIn(3) ? Bytes.Of("\0") : Key(),
        RangeEnd = RangeEnd(),
        Limit = OneIn(3) ? random.Next(-1, 5) : 0,
        Revision = OneIn(4) ? Revision(nearFuture: true) : 0,
        SortOrder = OneIn(2) ? Pick(Enum.GetValues<SortOrder>()) : default,
        SortTarget = OneIn(2) ? Pick(Enum.GetValues<SortTarget>()) : default,
        Serializable = OneIn(4),
        KeysOnly = OneIn(5),
        CountOnly = OneIn(8),
        MinModRevision = OneIn(8) ? Revision() : 0,
        MaxModRevision = OneIn(8) ? Revision() : 0,
        MinCreateRevision = OneIn(8) ? Revision() : 0,
        MaxCreateRevision = OneIn(8) ? Revision() : 0,
    };

    private DeleteRangeRequest Delete() => new() { Key = Key(), RangeEnd = OneIn(2) ? ByteString.Empty : RangeEnd(), PrevKv = OneIn(2) };

    private TxnRequest Transaction(int depth) => new()
    {
        Compare = { Several(2, Condition) },
        Success = { Several(3, () => Operation(depth)) },
        Failure = { Several(2, () => Operation(depth)) },
    };

    private RequestOp Operation(int depth) => random.Next(100) switch
    {
        < 35 => new() { RequestPut = Put() },
        < 50 => new() { RequestDeleteRange = Delete() },
        < 65 when depth < 3 => new() { RequestTxn = Transaction(depth + 1) },
        < 99 => new() { RequestRange = Range() },
        _ => new(),
    };

    private Compare Condition()
    {
        Compare compare = new()
        {
            Key = Key(),
            RangeEnd = OneIn(3) ? RangeEnd() : ByteString.Empty,
            Result = Pick(Enum.GetValues<CompareResult>()),
            Target = Pick(Enum.GetValues<CompareTarget>()),
        };

        // Sometimes the operand is missing, or belongs to another target.
        switch (OneIn(10) ? (CompareTarget)random.Next(6) : compare.Target)
        {
            case CompareTarget.Version: compare.Version = random.Next(-1, 4); break;
            case CompareTarget.Create: compare.CreateRevision = OneIn(3) ? 0 : Revision(); break;
            case CompareTarget.Mod: compare.ModRevision = OneIn(3) ? 0 : Revision(); break;
            case CompareTarget.Value: compare.Value = Bytes.Of(Pick(Values)); break;
            case CompareTarget.Lease: compare.Lease = AnyLease(); break;
        }

        return compare;
    }

    /// <summary>Creates a request that is at or just beyond the limit on operations, or beyond the limit on bytes.</summary>
    private IMessage Oversized() => random.Next(7) switch
    {
        0 => new PutRequest { Key = Key(), Value = ByteString.CopyFrom(new byte[1_700_000]) },
        < 3 => new TxnRequest { Compare = { Enumerable.Repeat(Condition(), random.Next(128, 130)) } },
        < 5 => new TxnRequest { Failure = { Enumerable.Repeat(new RequestOp { RequestRange = Range() }, random.Next(128, 130)) } },
        _ => new TxnRequest
        {
            Success = { new RequestOp { RequestTxn = new() { Compare = { Enumerable.Repeat(Condition(), random.Next(127, 129)) } } } },
        },
    };

    private ByteString Key() => Bytes.Of(OneIn(80) ? "" : Pick(Keys));

    private ByteString RangeEnd() => Bytes.Of(Pick("", "\0", "\0", "a0", "b", "d", Pick(Keys)));

    private long AnyLease() => OneIn(6) ? 0 : Pick(Leases);

    private long Revision(bool nearFuture = false) => random.Next(20) switch
    {
        0 => random.Next(-2, 2),
        1 => revisions.Current + Far,
        2 or 3 when nearFuture => revisions.Current + 1,
        < 7 => Math.Clamp(Compacted + random.Next(-1, 2), 0, revisions.Current),
        _ => Math.Max(1, revisions.Current - random.Next(12)),
    };

    private T[] Several<T>(int max, Func<T> make) => [.. Enumerable.Range(0, random.Next(max + 1)).Select(_ => make())];

    private bool OneIn(int times) => random.Next(times) == 0;

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
