using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using static Etcdserverpb.RangeRequest.Types;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>
/// Where DEngine differs from etcd on purpose, apart from its revisions. docs/reference/etcd-differences.md and transport/Apis/Etcd/Services/README.md list
/// the same.
/// </summary>
internal static class Differences
{
    /// <summary>Returns a request to which etcd responds as DEngine should respond to the given one.</summary>
    public static IMessage ForEtcd(IMessage request)
    {
        IMessage copy = request.Descriptor.Parser.ParseFrom(request.ToByteString());
        RequestOp[] operations = copy is TxnRequest transaction ? [.. OperationsOf(transaction)] : [];

        // Without a sort order, etcd applies the limit before it sorts. DEngine sorts first.
        foreach (RangeRequest range in operations.Select(operation => operation.RequestRange).Append(copy).OfType<RangeRequest>())
        {
            if (range is { SortOrder: SortOrder.None, SortTarget: not SortTarget.Key }) range.SortOrder = SortOrder.Ascend;

            // A negative revision means the current one. Within a transaction etcd calls it compacted instead.
            if (copy is TxnRequest && range.Revision < 0) range.Revision = 0;
        }

        // A new DEngine store counts as compacted to revision 1, and a new etcd to -1.
        if (copy is CompactionRequest { Revision: 0 or 1 } compaction) compaction.Revision = -1;

        // etcd overlooks that a deletion without an end covers a put of the same branch. DEngine rejects that like any other overlap.
        foreach (DeleteRangeRequest delete in operations.Select(operation => operation.RequestDeleteRange).OfType<DeleteRangeRequest>())
            delete.RangeEnd = EndOf(delete);
        return copy;
    }

    /// <summary>
    /// Returns whether a nested transaction puts a key that a later nested transaction deletes. etcd overlooks that overlap, and DEngine rejects
    /// it. The request cannot be rewritten so that etcd rejects it too, so the comparison skips it.
    /// </summary>
    public static bool HasOverlookedOverlap(TxnRequest transaction) => new[] { transaction.Success, transaction.Failure }.Any(branch =>
    {
        TxnRequest[] nested = [.. branch.Select(operation => operation.RequestTxn).OfType<TxnRequest>()];
        return nested.Any(HasOverlookedOverlap) || nested.Index().Any(earlier =>
            OperationsOf(earlier.Item).Any(put => nested.Skip(earlier.Index + 1).SelectMany(OperationsOf).Any(delete => Covers(delete, put))));
    });

    /// <summary>Whether both stores reject a request that can have two mistakes, and DEngine names the other one.</summary>
    public static bool NamesOtherError(IMessage request, string? theirs, string? ours)
    {
        const string NoLease = "etcdserver: requested lease not found", NoKey = "etcdserver: key not found";
        RequestOp[] operations = request is TxnRequest transaction ? [.. OperationsOf(transaction)] : [];
        return (theirs, ours) switch
        {
            (NoLease, NoKey) => request is PutRequest { IgnoreValue: true },
            (NoLease or NoKey, "etcdserver: mvcc: required revision has been compacted" or "etcdserver: mvcc: required revision is a future revision") =>
                operations.Any(operation => operation.RequestRange?.Revision > 0),
            ("etcdserver: too many operations in txn request", "etcdserver: key is not provided") =>
                operations.Any(operation => (operation.RequestRange?.Key ?? operation.RequestPut?.Key ?? operation.RequestDeleteRange?.Key)?.IsEmpty == true),
            _ => false,
        };
    }

    /// <summary>Changes etcd's response into the one that DEngine should return.</summary>
    public static void Adjust(JsonObject response)
    {
        // FailedPrecondition is 412, as in etcd 3.4. Later versions return 400.
        if ((int?)response["code"] == 9 && (int?)response["http_status"] == 400) response["http_status"] = 412;
    }

    /// <summary>
    /// Adjusts the headers of the operations that precede a transaction's first change. Both stores put the transaction's revision minus 1 there.
    /// DEngine's revisions have gaps, so that number may belong to no change. It is replaced with the revision of the previous change, which
    /// has the same state and can be mapped to etcd's.
    /// </summary>
    public static void AdjustInnerHeaders(JsonNode? transaction, long revision, long previous)
    {
        foreach (JsonNode response in transaction?["responses"]?.AsArray().Select(operation => operation!.AsObject().Single().Value!) ?? [])
        {
            if (response["header"] is { } header && WatchStream.Number(header["revision"]) == revision - 1) header["revision"] = $"{previous}";
            AdjustInnerHeaders(response, revision, previous);
        }
    }

    private static ByteString EndOf(DeleteRangeRequest delete) => delete.RangeEnd.Span is [0] ? RandomRequests.BeyondAllKeys : delete.RangeEnd;

    private static bool Covers(RequestOp deletion, RequestOp write) => deletion.RequestDeleteRange is { } delete && write.RequestPut is { } put
        && (delete.RangeEnd.IsEmpty
            ? delete.Key == put.Key
            : delete.Key.Span.SequenceCompareTo(put.Key.Span) <= 0 && put.Key.Span.SequenceCompareTo(EndOf(delete).Span) < 0);

    private static IEnumerable<RequestOp> OperationsOf(TxnRequest transaction) => transaction.Success.Concat(transaction.Failure)
        .SelectMany(operation => operation.RequestTxn is { } nested ? OperationsOf(nested) : [operation]);
}
