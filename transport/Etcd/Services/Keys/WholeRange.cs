using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using Grpc.Core;

namespace DEngine.Etcd.Services.Keys;

/// <summary>etcd answers with a whole range where the store gives a page. This reads the other pages, all at the revision of the first.</summary>
internal sealed class WholeRange(StoreCalls store, AnswerMemory memory, CancellationToken cancellationToken)
{
    private const int AttemptsMax = 3;

    private static readonly Comparer<KeyValueEntry> ByValue = Comparer<KeyValueEntry>.Create(static (left, right) => left.Value.Span.SequenceCompareTo(right.Value.Span));

    /// <summary>Runs a read of the current revision, and begins it again if a compaction overtakes it between two pages.</summary>
    public static async Task<T> ReadCurrentAsync<T>(AnswerMemory memory, Func<Task<T>> read)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (RevisionCompactedException)
            {
                memory.Clear();
            }
        }

        throw EtcdErrors.Own(StatusCode.Unavailable, "history is compacted faster than this range is read; try again, or read fewer keys");
    }

    /// <param name="query">Of the first page, with its revision.</param>
    /// <param name="first">That page, which has left entries out and is below the limit.</param>
    /// <param name="limit">Most entries.</param>
    public async Task<(IReadOnlyList<KeyValueEntry> Entries, bool More)> ReadAsync(RangeQuery query, IReadOnlyList<KeyValueEntry> first, long limit)
    {
        RangeOptions options = query.Options with { WithCount = false };
        return await (options.OrderBy == RangeOrder.Key ? ReadOnAsync(query with { Options = options }, [.. first], limit) : SortAsync(query, limit)).ConfigureAwait(false);
    }

    private static Comparer<KeyValueEntry> OrderOf(RangeOrder order) => order switch
    {
        RangeOrder.Version => Comparer<KeyValueEntry>.Create(static (left, right) => left.Version.CompareTo(right.Version)),
        RangeOrder.CreateRevision => Comparer<KeyValueEntry>.Create(static (left, right) => left.CreateRevision.CompareTo(right.CreateRevision)),
        RangeOrder.Revision => Comparer<KeyValueEntry>.Create(static (left, right) => left.Revision.CompareTo(right.Revision)),
        _ => ByValue,
    };

    /// <summary>Only the order of keys can be continued, so any other is made here. It holds the best entries so far, and no more than the limit.</summary>
    private async Task<(List<KeyValueEntry>, bool)> SortAsync(RangeQuery query, long limit)
    {
        RangeOptions options = query.Options;
        (Comparer<KeyValueEntry> order, int sign) = (OrderOf(options.OrderBy), options.Descending ? -1 : 1);

        // Of equal entries the lower key comes first, in both directions.
        PriorityQueue<KeyValueEntry, KeyValueEntry> worstFirst = new(Comparer<KeyValueEntry>.Create((left, right) =>
            order.Compare(right, left) is not 0 and var byOrder ? sign * byOrder : right.Key.Span.SequenceCompareTo(left.Key.Span)));
        RangeQuery next = query with
        {
            Options = options with
            {
                OrderBy = RangeOrder.Key,
                Descending = false,
                WithCount = false,
                KeysOnly = options.KeysOnly && options.OrderBy != RangeOrder.Value,
                Limit = StoreLimits.PageEntriesMax,
            },
        };
        long seen = 0;
        while (true)
        {
            RangeResult page = await store.ReadPageAsync(next, cancellationToken).ConfigureAwait(false);
            long growth = 0;
            foreach (KeyValueEntry entry in page.Entries)
            {
                growth += AnswerMemory.BytesOf(entry);
                if (++seen <= limit) worstFirst.Enqueue(entry, entry);
                else growth -= AnswerMemory.BytesOf(worstFirst.EnqueueDequeue(entry, entry));
            }

            memory.Add(growth);
            if (!page.More) break;
            next = next with { Keys = query.Keys.Behind(page.Entries[^1].Key, descending: false) };
        }

        List<KeyValueEntry> kept = new(worstFirst.Count);
        while (worstFirst.TryDequeue(out KeyValueEntry worst, out _)) kept.Add(options.KeysOnly ? worst with { Value = default } : worst);
        kept.Reverse();
        return (kept, seen > limit);
    }

    private async Task<(List<KeyValueEntry>, bool)> ReadOnAsync(RangeQuery query, List<KeyValueEntry> entries, long limit)
    {
        while (true)
        {
            RangeQuery next = query with
            {
                Keys = entries.Count == 0 ? query.Keys : query.Keys.Behind(entries[^1].Key, query.Options.Descending),
                Options = query.Options with { Limit = (int)Math.Min(limit - entries.Count, StoreLimits.PageEntriesMax) },
            };
            RangeResult page = await store.ReadPageAsync(next, cancellationToken).ConfigureAwait(false);
            memory.Add(page.Entries);
            entries.AddRange(page.Entries);
            if (!page.More || entries.Count == limit) return (entries, page.More);
        }
    }
}
