using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>
/// Answers a query that <see cref="StoreQuery.LeavesLongUnread"/>. Entries above <see cref="ByteBudget.FreeBytes"/> in all stay in the store, and their pages
/// are <see cref="RangeResult.IsUnread"/>. So nothing long waits for its caller, which sends it as a <see cref="RangeList"/>.
/// </summary>
internal static class ShortAnswers
{
    public static StoreAnswer Answer(PublishedRoot root, StoreQuery query)
    {
        // Without history, no second read finds the same state.
        if (!root.Header.HasHistory) return QueryReader.Answer(root, query);
        if (LooksLong(root, query)) return Unread(QueryReader.Answer(root, Probe(query)));
        StoreAnswer answer = QueryReader.Answer(root, query);
        return IsLong(answer) ? Unread(answer) : answer;
    }

    public static StoreAnswer Scan(IKeyValueReader reader, StoreQuery.Scan scan)
    {
        StoreAnswer answer = QueryReader.Scan(reader, scan with { BytesMax = ByteBudget.FreeBytes });
        RangeResult page = answer.Pages[0];
        return IsLong(answer) || (page.More && page.Entries.Count < scan.Limit) ? Unread(answer) : answer;
    }

    private static bool IsLong(StoreAnswer answer)
    {
        long bytes = 0;
        for (int page = 0; page < answer.Pages.Count; page++)
        {
            IReadOnlyList<KeyValueEntry> entries = answer.Pages[page].Entries;
            for (int i = 0; i < entries.Count; i++) bytes += RangeReader.EntryBytes + entries[i].Key.Length + entries[i].Value.Length;
        }

        return bytes > ByteBudget.FreeBytes;
    }

    private static StoreAnswer Unread(StoreAnswer answer) =>
        answer with { Pages = [.. answer.Pages.Select(static page => page.Entries.Count == 0 ? page : page with { Entries = [], More = true })] };

    /// <summary>A guess from the index, which spares values that would be read in vain. A lone key is not worth a second lookup.</summary>
    private static bool LooksLong(PublishedRoot root, StoreQuery query)
    {
        long bytes = 0;
        if (query is StoreQuery.Evaluate evaluate)
        {
            Weigh(root, evaluate.Transaction, ref bytes);
        }
        else if (query is StoreQuery.Ranges { Queries: not [{ Keys.IsSingleKey: true }] and var ranges })
        {
            for (int i = 0; i < ranges.Count; i++) Weigh(root, ranges[i].Keys, ranges[i].Options, ranges[i].BeforeStep, ref bytes);
        }

        return bytes > ByteBudget.FreeBytes;
    }

    private static void Weigh(PublishedRoot root, TxnOperation operation, ref long bytes)
    {
        if (operation is GetOperation get) Weigh(root, get.Keys, get.Options, RangeQuery.WholeRevision, ref bytes);
        if (operation is not Txn transaction) return;
        foreach (TxnOperation inner in transaction.Success) Weigh(root, inner, ref bytes);
        foreach (TxnOperation inner in transaction.Failure) Weigh(root, inner, ref bytes);
    }

    private static void Weigh(PublishedRoot root, KeyRange keys, RangeOptions options, int beforeStep, ref long bytes)
    {
        if (options.CountOnly || bytes > ByteBudget.FreeBytes) return;
        if (keys.IsSingleKey)
        {
            if (TreeReader.Find(root.Tree, keys.Start.Span) is { } found) bytes += BytesOf(found, options);
            return;
        }

        int left = options.Limit;
        foreach (Row record in new PastRange(root, keys, options.Revision == 0 ? root.AppliedIndex : options.Revision, beforeStep).Records(options.Descending))
        {
            bytes += BytesOf(record, options);
            if (--left == 0 || bytes > ByteBudget.FreeBytes) return;
        }
    }

    private static long BytesOf(in Row record, RangeOptions options) =>
        RangeReader.EntryBytes + record.KeyLength + (options.KeysOnly ? 0 : record.ValueLength);

    /// <summary>The same query, but it only finds out whether each range has an entry.</summary>
    private static StoreQuery Probe(StoreQuery query) => query is StoreQuery.Evaluate evaluate
        ? new StoreQuery.Evaluate(Probe(evaluate.Transaction))
        : new StoreQuery.Ranges([.. ((StoreQuery.Ranges)query).Queries.Select(static range => range with { Options = Probe(range.Options) })]);

    private static Txn Probe(Txn transaction) => new(transaction.Conditions, Array.ConvertAll(transaction.Success, Probe), Array.ConvertAll(transaction.Failure, Probe));

    private static TxnOperation Probe(TxnOperation operation) => operation switch
    {
        GetOperation get => new GetOperation(get.Keys, Probe(get.Options)),
        Txn nested => Probe(nested),
        _ => operation,
    };

    private static RangeOptions Probe(RangeOptions options) => options with { KeysOnly = true, Limit = 1, OrderBy = RangeOrder.Key };
}
