using System.Collections.Immutable;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Executes a <see cref="StoreQuery"/> against one published state. Thread-safe.</summary>
internal static class QueryReader
{
    public static StoreResponse Execute(PublishedRoot root, StoreQuery query) => query switch
    {
        StoreQuery.Ranges ranges => RejectionOf(root, ranges.Queries.Select(static range => range.Options)) ?? ReadPages(root, ranges.Queries, query.Memory),
        StoreQuery.Evaluate evaluate => Evaluate(root, evaluate.Transaction, query.Memory),
        StoreQuery.Scan scan => Scan(root, scan),
        _ when !root.Header.HasHistory => Begin(root, StoreStatus.UpgradeRequired),
        StoreQuery.Lease lease => ReadLease(root, lease),
        StoreQuery.Leases leases => ListLeases(root, leases.FromId),
        _ => throw new InvariantViolationException($"unknown query {query}"),
    };

    /// <summary>Executes a scan against a reader that may not be a store, and so has no views.</summary>
    public static StoreResponse Scan(IKeyValueReader store, StoreQuery.Scan scan)
    {
        var records = new List<KeyValueRecord>(Math.Min(scan.Limit, 64));
        (long index, bool more) = store.Scan(scan.Prefix.Span, scan.After.Span, scan.Limit, scan.BytesMax, records);
        return ScanResponse(new RangeResult(records.ConvertAll(static record => record.ToEntry()), more, Count: null, index));
    }

    private static StoreResponse Scan(PublishedRoot root, StoreQuery.Scan scan)
    {
        KeyRange keys = KeyRange.Prefix(scan.Prefix);
        if (!scan.After.IsEmpty && scan.After.Span.SequenceCompareTo(scan.Prefix.Span) >= 0) keys = keys.After(scan.After, descending: false);
        return ScanResponse(
            RangeReader.Read(root, new RangeQuery(keys, new RangeOptions { Limit = scan.Limit }), out _, scan.Memory, scan.BytesMax, entryBytes: 0));
    }

    private static StoreResponse ScanResponse(RangeResult page) => new(StoreStatus.Ok, page.Revision, StoreRevision: 0, CompactRevision: 0) { Pages = [page] };

    private static StoreResponse Begin(PublishedRoot root, StoreStatus status = StoreStatus.Ok) =>
        new(status, root.AppliedIndex, root.StoreRevision, root.Header.CompactRevision);

    private static StoreResponse? RejectionOf(PublishedRoot root, IEnumerable<RangeOptions> reads)
    {
        foreach (RangeOptions read in reads)
        {
            if (root.Header.CheckRevision(read.Revision, root.AppliedIndex) is not StoreStatus.Ok and var status) return Begin(root, status);
        }

        return null;
    }

    private static StoreResponse ReadPages(PublishedRoot root, IReadOnlyList<RangeQuery> queries, IResponseMemory? memory)
    {
        List<RangeResult> pages = [];
        long total = 0;
        foreach (RangeQuery query in queries)
        {
            RangeResult page = RangeReader.Read(root, query, out long bytes, memory);
            if (page.Unread is null || memory!.IsOneFrame) total += bytes;
            if (pages.Count > 0 && total > StoreLimits.PageBytesMax) break;
            pages.Add(page);
        }

        return Begin(root) with { Pages = pages };
    }

    private static StoreResponse Evaluate(PublishedRoot root, Txn transaction, IResponseMemory? memory)
    {
        var steps = new TxnSteps(transaction, root.Tree, root.Values);
        if (steps.IsTooLarge) return Begin(root, StoreStatus.TooManyKeys);
        if (RejectionOf(root, steps.Operations.OfType<GetOperation>().Select(static get => get.Options)) is { } rejection) return rejection;
        var reply = new StoreReply(StoreStatus.Ok, steps.Succeeded, root.AppliedIndex, root.StoreRevision, [.. steps.Numbers]);
        return ReadPages(root, new TxnOutcome(transaction, reply).Reads, memory) with { Reply = reply };
    }

    private static StoreResponse ReadLease(PublishedRoot root, StoreQuery.Lease query)
    {
        if (root.Leases.Find(query.Id) is not { } lease) return Begin(root);
        List<ReadOnlyMemory<byte>> keys = [];
        int next = query.KeysAfter is { } after ? IndexAfter(lease.Keys, after.ToArray()) : lease.Keys.Count;
        for (long bytes = 0; next < lease.Keys.Count && keys.Count < StoreLimits.PageEntriesMax && bytes < StoreLimits.PageBytesMax; next++)
        {
            keys.Add(lease.Keys[next]);
            bytes += RangeReader.EntryBytes + keys[^1].Length;
        }

        return Begin(root) with { Leases = [lease.ToInfo(root.Header.Clock) with { Keys = keys }], More = next < lease.Keys.Count };
    }

    private static int IndexAfter(ImmutableSortedSet<byte[]> keys, byte[] key) => keys.IndexOf(key) is var found && found < 0 ? ~found : found + 1;

    private static StoreResponse ListLeases(PublishedRoot root, long fromId)
    {
        List<LeaseRecord> leases = [.. root.Leases.From(fromId).Take(StoreLimits.PageEntriesMax + 1)];
        return Begin(root) with
        {
            Leases = [.. leases.Take(StoreLimits.PageEntriesMax).Select(lease => lease.ToInfo(root.Header.Clock))],
            More = leases.Count > StoreLimits.PageEntriesMax,
        };
    }
}
