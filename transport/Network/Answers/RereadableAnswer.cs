using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>An answer without its entries, and what it takes to read the same ones again. It keeps no buffer of its request.</summary>
internal sealed class RereadableAnswer(StoreService service, AnswerRoom room, StoreAnswer answer, StoreQuery query)
{
    private readonly StoreAnswer _outline = answer with { Pages = [.. answer.Pages.Select(static page => page with { Entries = [] })] };
    private readonly Source[] _sources = [.. QueriesOf(query, answer).Zip(answer.Pages, (range, page) => SourceOf(service, room, range, page))];

    /// <summary>The entry of a get, as a page.</summary>
    public static RereadableAnswer Of(StoreService service, AnswerRoom room, KeyValueEntry entry) => new(
        service, room,
        new StoreAnswer(StoreStatus.Ok, entry.Revision, 0, 0) { Pages = [new RangeResult([entry], More: false, Count: null, entry.Revision)] },
        new StoreQuery.Ranges([new RangeQuery(entry.Key, RangeOptions.Default)]));

    /// <summary>They are to be released when the answer has been sent.</summary>
    public IEnumerable<StoredList> Lists => _sources.Select(static source => source.List);

    /// <summary>Of the entries, in any encoding of the native protocol.</summary>
    public long BytesMax => _sources.Sum(static source => source.BytesMax);

    /// <exception cref="RevisionCompactedException">A compaction has taken an entry.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public StoreAnswer Read() => _outline with { Pages = [.. _outline.Pages.Zip(_sources, (page, source) => page with { Entries = Read(source) })] };

    private static IReadOnlyList<RangeQuery> QueriesOf(StoreQuery query, StoreAnswer answer) => query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries,
        StoreQuery.Evaluate evaluate => new TxnOutcome(evaluate.Transaction, answer.Reply!).Reads,
        _ => [new RangeQuery(KeyRange.From(answer.Pages[0].Entries[0].Key), RangeOptions.Default)],
    };

    private static Source SourceOf(StoreService service, AnswerRoom room, RangeQuery query, RangeResult page)
    {
        const int FactsBytesMax = 64;
        byte[] lastKey = page.Entries.Count == 0 ? [] : page.Entries[^1].Key.ToArray();
        KeyRange keys = query.Keys.IsSingleKey ? KeyRange.Key(query.Keys.Start.ToArray()) : KeyRange.Between(query.Keys.Start.ToArray(), query.Keys.End.ToArray());
        RangeQuery own = new(keys, query.Options with { Revision = page.Revision }) { BeforeStep = query.Options.Revision == 0 ? RangeQuery.WholeRevision : query.BeforeStep };
        RangeList list = RangeList.Of(service, own, room, CancellationToken.None);
        if (page.Entries.Count > 0) list.Rescue(room, lastKey);
        return new Source(list, page.Entries.Count, lastKey, FactsBytesMax + page.Entries.Sum(static entry => (long)FactsBytesMax + entry.Key.Length + entry.Value.Length));
    }

    private static List<KeyValueEntry> Read(Source source)
    {
        if (source.Count == 0) return [];
        RangeList list = source.List;
        List<KeyEvent> items = new(source.Count);
        _ = list.Peek(static _ => 0, source.Count, long.MaxValue, items);
        return list.PeekedKey.SequenceEqual(source.LastKey) ? items.ConvertAll(static item => item.Entry) : throw list.Overtaken();
    }

    private readonly record struct Source(RangeList List, int Count, byte[] LastKey, long BytesMax);
}
