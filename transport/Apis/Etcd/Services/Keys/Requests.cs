using DEngine.Etcd.Rpc;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Google.Protobuf;
using Grpc.Core;
using SortTarget = DEngine.Etcd.Rpc.RangeRequest.Types.SortTarget;

namespace DEngine.Etcd.Services.Keys;

/// <summary>Converts etcd requests to store requests. It rejects only what the store cannot express, and <see cref="TxnRules"/> validates the rest.</summary>
internal static class Requests
{
    private static readonly RangeOptions Page = new() { Limit = StoreLimits.PageEntriesMax };

    /// <summary>Converts etcd's key and range end to a range. An empty end means a single key, and the end <c>\0</c> means no upper bound.</summary>
    public static KeyRange RangeOf(ByteString key, ByteString end) => key.IsEmpty ? throw EtcdErrors.Invalid("key is not provided") : end.Span switch
    {
        [] => KeyRange.Key(key.Memory),
        [0] => KeyRange.From(key.Memory),
        _ => KeyRange.Between(key.Memory, end.Memory),
    };

    /// <summary>Returns whether a request reads the current entry of one key, with no option that could change the response.</summary>
    public static bool IsPlainGet(RangeRequest request) => request is
    {
        Key.IsEmpty: false, RangeEnd.IsEmpty: true, Revision: 0, SortOrder: 0, SortTarget: 0, KeysOnly: false, CountOnly: false,
        MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0,
    };

    public static RangeQuery QueryOf(RangeRequest request, ReadConsistency consistency) =>
        new(RangeOf(request.Key, request.RangeEnd), OptionsOf(request) with { Consistency = consistency });

    public static long LimitOf(RangeRequest request) => request.Limit > 0 ? request.Limit : long.MaxValue;

    /// <summary>Returns the options for the first page. They request a count only if the response may have fewer entries than the range has keys.</summary>
    public static RangeOptions OptionsOf(RangeRequest request)
    {
        if (request.SortOrder is < 0 or > RangeRequest.Types.SortOrder.Descend) throw EtcdErrors.Invalid("invalid sort option");
        bool filters = (request.MinModRevision | request.MaxModRevision | request.MinCreateRevision | request.MaxCreateRevision) != 0;
        bool passesNone = request.MaxModRevision < 0 || request.MaxCreateRevision < 0;
        return Page with
        {
            Revision = Math.Max(0, request.Revision),
            Limit = (int)Math.Min(LimitOf(request), StoreLimits.PageEntriesMax),
            OrderBy = request.SortTarget switch
            {
                SortTarget.Key => RangeOrder.Key,
                SortTarget.Version => RangeOrder.Version,
                SortTarget.Create => RangeOrder.CreateRevision,
                SortTarget.Mod => RangeOrder.Revision,
                SortTarget.Value => RangeOrder.Value,
                _ => throw EtcdErrors.Invalid("invalid sort option"),
            },
            Descending = request.SortOrder == RangeRequest.Types.SortOrder.Descend,
            KeysOnly = request.KeysOnly,
            CountOnly = request.CountOnly,
            WithCount = filters || (request.Limit > 0 && !request.RangeEnd.IsEmpty),
            MinRevision = passesNone ? long.MaxValue : Math.Max(0, request.MinModRevision),
            MaxRevision = Math.Max(0, request.MaxModRevision),
            MinCreateRevision = Math.Max(0, request.MinCreateRevision),
            MaxCreateRevision = Math.Max(0, request.MaxCreateRevision),
        };
    }

    /// <summary>Returns the reads in both branches, including those in nested transactions.</summary>
    public static IEnumerable<RangeRequest> RangesIn(TxnRequest request) =>
        request.Success.Concat(request.Failure)
            .SelectMany(static op => op.RequestRange is { } range ? [range] : op.RequestTxn is { } nested ? RangesIn(nested) : []);

    /// <summary>Converts a transaction. As in etcd, the number of parts is checked before their contents.</summary>
    public static Txn TxnOf(TxnRequest request, int operationsMax) =>
        Math.Max(request.Compare.Count, Math.Max(request.Success.Count, request.Failure.Count)) > operationsMax
        ? throw EtcdErrors.TooManyOperations()
        : new([.. request.Compare.Select(ConditionOf)], BranchOf(request.Success, operationsMax), BranchOf(request.Failure, operationsMax));

    private static TxnOperation[] BranchOf(IEnumerable<RequestOp> branch, int operationsMax) => [.. branch.Select(op => OperationOf(op, operationsMax))];

    private static TxnOperation OperationOf(RequestOp op, int operationsMax) => op.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => Txn.Get(RangeOf(op.RequestRange.Key, op.RequestRange.RangeEnd), OptionsOf(op.RequestRange)),
        RequestOp.RequestOneofCase.RequestPut => PutOf(op.RequestPut),
        RequestOp.RequestOneofCase.RequestDeleteRange =>
            Txn.Delete(RangeOf(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd), op.RequestDeleteRange.PrevKv),
        RequestOp.RequestOneofCase.RequestTxn => TxnOf(op.RequestTxn, operationsMax),
        _ => throw EtcdErrors.Invalid("key not found"),
    };

    private static TxnOperation PutOf(PutRequest put) => put switch
    {
        { Key.IsEmpty: true } => throw EtcdErrors.Invalid("key is not provided"),
        { IgnoreValue: true, Value.IsEmpty: false } => throw EtcdErrors.Invalid("value is provided"),
        { IgnoreLease: true, Lease: not 0 } => throw EtcdErrors.Invalid("lease is provided"),
        _ => Txn.Put(
            put.Key.Memory, put.Value.Memory,
            new PutOptions { Lease = put.Lease, KeepLease = put.IgnoreLease, KeepValue = put.IgnoreValue, WithPrevious = put.PrevKv }),
    };

    /// <summary>Converts a comparison. An operand that does not match the specified target counts as zero.</summary>
    private static TxnCondition ConditionOf(Compare compare)
    {
        KeyRange keys = RangeOf(compare.Key, compare.RangeEnd);
        CompareResult result = compare.Result switch
        {
            Compare.Types.CompareResult.Equal => CompareResult.Equal,
            Compare.Types.CompareResult.Greater => CompareResult.Greater,
            Compare.Types.CompareResult.Less => CompareResult.Less,
            Compare.Types.CompareResult.NotEqual => CompareResult.NotEqual,
            _ => throw EtcdErrors.Own(StatusCode.InvalidArgument, $"a comparison has the unknown result {compare.Result}"),
        };
        return compare.Target switch
        {
            Compare.Types.CompareTarget.Version => new(keys, CompareTarget.Version, result, compare.Version, default),
            Compare.Types.CompareTarget.Create => new(keys, CompareTarget.CreateRevision, result, compare.CreateRevision, default),
            Compare.Types.CompareTarget.Mod => new(keys, CompareTarget.Revision, result, compare.ModRevision, default),
            Compare.Types.CompareTarget.Value => new(keys, CompareTarget.Value, result, 0, compare.Value.Memory),
            Compare.Types.CompareTarget.Lease => new(keys, CompareTarget.Lease, result, compare.Lease, default),
            _ => throw EtcdErrors.Own(StatusCode.InvalidArgument, $"a comparison has the unknown target {compare.Target}"),
        };
    }
}
