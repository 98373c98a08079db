using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using Grpc.Core;

namespace DEngine.Etcd.Services.Keys;

/// <summary>etcd answers with a whole range where the store gives a page. This reads the rest, at the revision of that page.</summary>
internal sealed class WholeRange(EmbeddedEngine engine, AnswerMemory memory, CancellationToken cancellationToken)
{
    private const int AttemptsMax = 3;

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
    /// <param name="first">That page, which has left entries out and is below the limit. The memory has counted it.</param>
    /// <param name="limit">Most entries.</param>
    /// <exception cref="RpcException">There is no room for the answer.</exception>
    public (IReadOnlyList<KeyValueEntry> Entries, bool More) Read(RangeQuery query, IReadOnlyList<KeyValueEntry> first, long limit)
    {
        // Only the order of keys can be continued.
        if (query.Options.OrderBy != RangeOrder.Key || first.Count == 0)
        {
            memory.Remove(first);
            return WholeRangeReader.Read(engine.Service, query, limit, memory.Add, cancellationToken);
        }

        RangeQuery behind = query with { Keys = query.Keys.Behind(first[^1].Key, query.Options.Descending) };
        (List<KeyValueEntry> entries, bool more) = WholeRangeReader.Read(engine.Service, behind, limit - first.Count, memory.Add, cancellationToken);
        entries.InsertRange(0, first);
        return (entries, more);
    }
}
