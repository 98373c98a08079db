using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Reads one page of a range: it filters, sorts and truncates the records. It needs memory only for the page, however large the range is. Thread-safe.
/// </summary>
internal static class RangeReader
{
    /// <summary>The overhead that is counted for an entry in addition to its key and value: its numbers and lengths on the wire.</summary>
    public const int EntryBytes = 48;

    /// <param name="root">The state.</param>
    /// <param name="query">The query, whose revision must still be available in the state.</param>
    /// <param name="bytes">The total size of the page's entries.</param>
    /// <param name="memory">The memory budget for the response, or null to read the entries regardless of their size.</param>
    /// <param name="bytesMax">The size limit of the page. Only a page with a single entry may exceed it.</param>
    /// <param name="entryBytes">The overhead of each entry that counts toward that limit, in addition to its key and value.</param>
    public static RangeResult Read(
        PublishedRoot root, RangeQuery query, out long bytes, IResponseMemory? memory = null,
        int bytesMax = StoreLimits.PageBytesMax, int entryBytes = EntryBytes)
    {
        RangeOptions options = query.Options;
        long revision = options.Revision == 0 ? root.AppliedIndex : options.Revision;
        int beforeStep = options.Revision == 0 ? RangeQuery.WholeRevision : query.BeforeStep;
        var range = new PastRange(root, query.Keys, revision, beforeStep);
        List<long> addresses = [];
        (bool more, long counted) = (false, 0);
        foreach (Row record in options.CountOnly ? [] : InOrder(range, options, root.Values))
        {
            long size = entryBytes + record.KeyLength + (options.KeysOnly ? 0 : record.ValueLength);
            more = addresses.Count == options.Limit || (addresses.Count > 0 && counted + size > bytesMax);
            if (more) break;
            addresses.Add(record.Address);
            counted += size;
        }

        bytes = counted + ((long)addresses.Count * (EntryBytes - entryBytes));
        long? count = options.CountOnly || options.WithCount ? range.Count() : null;
        if (more && count is { } all && HasFirstKeys(options)) range.CacheCountAfter(root.Rows[addresses[^1]].KeyBytes, all - addresses.Count);

        // A page that ends before a large value may be short. The sender can continue past its end only if the page is left unread.
        bool isCut = more && addresses.Count < options.Limit && memory is { IsOneFrame: false };
        bool isRead = addresses.Count == 0 || (!isCut && memory?.TryHold(bytes) != false);
        return new RangeResult(isRead ? Load(root, addresses, options.KeysOnly) : [], more, count, revision)
        {
            StoreRevision = root.StoreRevision,
            Unread = isRead
                ? null
                : new(new RangeQuery(query.Keys.Copy(), options with { Revision = revision }) { BeforeStep = beforeStep }, addresses.Count, bytes),
        };
    }

    public static bool Matches(Row record, RangeOptions options) =>
        record.ModifyRevision >= options.MinRevision && (options.MaxRevision == 0 || record.ModifyRevision <= options.MaxRevision)
        && record.CreateRevision >= options.MinCreateRevision && (options.MaxCreateRevision == 0 || record.CreateRevision <= options.MaxCreateRevision);

    /// <summary>Returns true if a page with these options has the lowest keys of its range, and skips none.</summary>
    private static bool HasFirstKeys(RangeOptions options) =>
        options is { Limit: > 0, OrderBy: RangeOrder.Key, Descending: false, MinRevision: 0, MaxRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0 };

    private static List<KeyValueEntry> Load(PublishedRoot root, List<long> addresses, bool keysOnly)
    {
        List<KeyValueEntry> entries = new(addresses.Count);
        foreach (long address in addresses)
        {
            Row record = root.Rows[address];
            entries.Add(LoadedRow.ToEntry(record, keysOnly ? default : root.Values.Load(record)));
        }

        return entries;
    }

    private static IEnumerable<Row> InOrder(PastRange range, RangeOptions options, IValueStore values)
    {
        IEnumerable<Row> matching = range.Records(options.Descending && options.OrderBy == RangeOrder.Key).Where(record => Matches(record, options));
        if (options.OrderBy == RangeOrder.Key) return matching;

        // The top of the heap is the last record in sort order. The heap holds one record more than the limit, to detect whether there are more.
        var first = new PriorityQueue<Row, Row>(Comparer<Row>.Create((left, right) => Compare(right, left, options, values)));
        foreach (Row record in matching)
        {
            if (first.Count <= options.Limit) first.Enqueue(record, record);
            else first.EnqueueDequeue(record, record);
        }

        var ordered = new Row[first.Count];
        for (int i = ordered.Length - 1; i >= 0; i--) ordered[i] = first.Dequeue();
        return ordered;
    }

    private static int Compare(Row left, Row right, RangeOptions options, IValueStore values)
    {
        int order = options.OrderBy switch
        {
            RangeOrder.Version => left.Version.CompareTo(right.Version),
            RangeOrder.CreateRevision => left.CreateRevision.CompareTo(right.CreateRevision),
            RangeOrder.Revision => left.ModifyRevision.CompareTo(right.ModifyRevision),
            _ => values.Load(left).Span.SequenceCompareTo(values.Load(right).Span),
        };
        return order == 0 ? left.KeyBytes.SequenceCompareTo(right.KeyBytes) : options.Descending ? -order : order;
    }
}
