using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>An answer without its entries, and what it takes to read the same ones again. It keeps no buffer of its request.</summary>
internal sealed class RereadableAnswer
{
    private readonly StoreAnswer _outline;
    private readonly Source[] _sources;

    private RereadableAnswer(StoreService service, AnswerRoom room, StoreAnswer answer, IReadOnlyList<RangeQuery> queries, bool isOneVersion)
    {
        _outline = answer with { Pages = [.. answer.Pages.Select(static page => page with { Entries = [] })] };
        _sources = [.. queries.Zip(answer.Pages, (range, page) => SourceOf(service, room, range, page, isOneVersion))];
    }

    /// <summary>Of the entries, in any encoding of the native protocol.</summary>
    public long BytesMax => _sources.Sum(static source => source.BytesMax);

    public static RereadableAnswer Of(StoreService service, AnswerRoom room, StoreAnswer answer, StoreQuery query) => new(service, room, answer, QueriesOf(query, answer), isOneVersion: false);

    /// <summary>The entry of a get, as a page.</summary>
    public static RereadableAnswer Of(StoreService service, AnswerRoom room, KeyValueEntry entry) => new(
        service,
        room,
        new StoreAnswer(StoreStatus.Ok, entry.Revision, 0, 0) { Pages = [new RangeResult([entry], More: false, Count: null, entry.Revision)] },
        [new RangeQuery(entry.Key, RangeOptions.Default)],
        isOneVersion: true);

    /// <summary>Opens the views, until <see cref="Release"/>.</summary>
    /// <returns>False: a compaction has come since the answer was read.</returns>
    public bool TryOpen()
    {
        try
        {
            foreach (Source source in _sources.Where(static source => source.Count > 0)) source.List.Open();
            return true;
        }
        catch (RevisionCompactedException)
        {
            Release();
            return false;
        }
    }

    public void Release()
    {
        foreach (Source source in _sources) source.List.Release();
    }

    /// <exception cref="RevisionCompactedException">A view has been revoked, and its revision is gone.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public StoreAnswer Read() => _outline with { Pages = [.. _outline.Pages.Zip(_sources, (page, source) => page with { Entries = Read(source) })] };

    private static IReadOnlyList<RangeQuery> QueriesOf(StoreQuery query, StoreAnswer answer) => query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries,
        StoreQuery.Evaluate evaluate => new TxnOutcome(evaluate.Transaction, answer.Reply!).Reads,
        _ => [new RangeQuery(KeyRange.From(answer.Pages[0].Entries[0].Key), RangeOptions.Default)],
    };

    private static Source SourceOf(StoreService service, AnswerRoom room, RangeQuery query, RangeResult page, bool isOneVersion)
    {
        const int FactsBytesMax = 64;
        KeyRange keys = query.Keys.IsSingleKey ? KeyRange.Key(query.Keys.Start.ToArray()) : KeyRange.Between(query.Keys.Start.ToArray(), query.Keys.End.ToArray());
        RangeQuery own = new(keys, query.Options with { Revision = page.Revision }) { BeforeStep = query.Options.Revision == 0 ? RangeQuery.WholeRevision : query.BeforeStep };
        RangeList list = isOneVersion ? new RangeList(service, own) { IsOneVersion = true } : RangeList.Of(service, own, room, CancellationToken.None);
        return new Source(list, page.Entries.Count, FactsBytesMax + page.Entries.Sum(static entry => (long)FactsBytesMax + entry.Key.Length + entry.Value.Length));
    }

    private static List<KeyValueEntry> Read(Source source)
    {
        if (source.Count == 0) return [];
        List<KeyEvent> items = new(source.Count);
        _ = source.List.Peek(static _ => 0, source.Count, long.MaxValue, items);
        return items.ConvertAll(static item => item.Entry);
    }

    private readonly record struct Source(RangeList List, int Count, long BytesMax);
}
