using DEngine.Etcd.Rpc;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using CompareResult = DEngine.Etcd.Rpc.Compare.Types.CompareResult;

namespace DEngine.Etcd.Services.Keys;

/// <summary>
/// Converts between the store's revisions and those of the etcd API, which are fencing tokens, and so jump after a restore or a data loss (Y8). The two are
/// equal until then. A request is converted in place when it arrives, and a result when it is sent. A skipped revision may belong to a lost write, so it
/// counts as compacted, and equals no key's revision.
/// </summary>
internal static class Revisions
{
    private const long OfNoKey = -1;

    public static KeyValueEntry ToEtcd(this RevisionJumps jumps, in KeyValueEntry entry) =>
        jumps.Offset == 0 ? entry : entry with { CreateRevision = jumps.TokenOf(entry.CreateRevision), Revision = jumps.TokenOf(entry.Revision) };

    public static KeyEvent ToEtcd(this RevisionJumps jumps, in KeyEvent change) =>
        jumps.Offset == 0 ? change : change with { Entry = jumps.ToEtcd(change.Entry), Previous = change.Previous is { } old ? jumps.ToEtcd(old) : null };

    /// <summary>Converts a revision to read or to compact at.</summary>
    public static long ToStore(this RevisionJumps jumps, long revision) => jumps.IsSkipped(revision) ? throw EtcdErrors.Compacted() : jumps.Floor(revision);

    /// <summary>Converts a revision that a key's revision must equal.</summary>
    public static long ToOperand(this RevisionJumps jumps, long revision) => jumps.IsSkipped(revision) ? OfNoKey : jumps.Floor(revision);

    /// <summary>
    /// Returns the lineages with which to convert a request's revisions. A revision far beyond this node's may be of a lineage that the node has not applied
    /// yet, so the node catches up first, unless the request is serializable.
    /// </summary>
    public static async ValueTask<RevisionJumps> JumpsForAsync(EtcdCall call, long highest, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        if (highest > FencingTokens.Unit && highest - FencingTokens.Unit > call.Jumps.TokenOf(call.Keys.Revision) && consistency != ReadConsistency.Eventual)
            _ = await call.ReadRevisionAsync(consistency, cancellationToken).ConfigureAwait(false);
        return call.Jumps;
    }

    public static async ValueTask ConvertAsync(EtcdCall call, RangeRequest request, ReadConsistency consistency, CancellationToken cancellationToken) =>
        Convert(request, await JumpsForAsync(call, HighestIn(request), consistency, cancellationToken).ConfigureAwait(false));

    public static async ValueTask ConvertAsync(EtcdCall call, TxnRequest request, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        RevisionJumps jumps = await JumpsForAsync(call, HighestIn(request), consistency, cancellationToken).ConfigureAwait(false);
        if (jumps.Offset != 0) Convert(request, jumps);
    }

    private static long HighestIn(RangeRequest range) => Math.Max(
        range.Revision, Math.Max(Math.Max(range.MinModRevision, range.MaxModRevision), Math.Max(range.MinCreateRevision, range.MaxCreateRevision)));

    private static long HighestIn(TxnRequest request)
    {
        long highest = 0;
        for (int i = 0; i < request.Compare.Count; i++)
            highest = Math.Max(highest, Math.Max(request.Compare[i].CreateRevision, request.Compare[i].ModRevision));
        for (int i = 0; i < request.Success.Count; i++) highest = Math.Max(highest, HighestIn(request.Success[i]));
        for (int i = 0; i < request.Failure.Count; i++) highest = Math.Max(highest, HighestIn(request.Failure[i]));
        return highest;
    }

    private static long HighestIn(RequestOp op) => op.RequestRange is { } range ? HighestIn(range) : op.RequestTxn is { } nested ? HighestIn(nested) : 0;

    private static void Convert(RangeRequest range, RevisionJumps jumps)
    {
        range.Revision = jumps.ToStore(range.Revision);
        (range.MinModRevision, range.MaxModRevision) = (jumps.Ceiling(range.MinModRevision), jumps.Floor(range.MaxModRevision));
        (range.MinCreateRevision, range.MaxCreateRevision) = (jumps.Ceiling(range.MinCreateRevision), jumps.Floor(range.MaxCreateRevision));
    }

    private static void Convert(TxnRequest request, RevisionJumps jumps)
    {
        foreach (Compare compare in request.Compare)
        {
            if (compare.CreateRevision != 0) compare.CreateRevision = OperandOf(compare.Result, compare.CreateRevision);
            if (compare.ModRevision != 0) compare.ModRevision = OperandOf(compare.Result, compare.ModRevision);
        }

        foreach (RequestOp op in request.Success.Concat(request.Failure))
        {
            if (op.RequestRange is { } range) Convert(range, jumps);
            else if (op.RequestTxn is { } nested) Convert(nested, jumps);
        }

        long OperandOf(CompareResult result, long revision) => result switch
        {
            CompareResult.Greater => jumps.Floor(revision),
            CompareResult.Less => jumps.Ceiling(revision),
            _ => jumps.ToOperand(revision),
        };
    }
}
