using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <summary>Told what an answer needs before that memory is taken; each call adds to the ones before it. It throws if there is no room.</summary>
/// <param name="entries">How many.</param>
/// <param name="bytes">Of their keys and values.</param>
internal delegate void RangeReservation(long entries, long bytes);

/// <summary>
/// Reads more of a range than a page, for an API whose answer is one message. It weighs the entries by the index, so a range that is too large is refused
/// before its values are gathered. It checks no rights: its caller has been given the first page of the same range and revision. Not on the loop.
/// </summary>
internal sealed class WholeRangeReader
{
    private readonly PublishedRoot _root;
    private readonly RangeOptions _options;
    private readonly PastRange _range;
    private readonly CancellationToken _cancellationToken;

    private WholeRangeReader(PublishedRoot root, RangeQuery query, CancellationToken cancellationToken) =>
        (_root, _options, _range, _cancellationToken) = (root, query.Options, new PastRange(root, query.Keys, query.Options.Revision, query.BeforeStep), cancellationToken);

    /// <param name="service">Of the node that has given the first page.</param>
    /// <param name="query">Names its revision. Its own limit does not count.</param>
    /// <param name="limit">Most entries; 1 and up.</param>
    /// <param name="reserve">Told all entries of the result, once each.</param>
    /// <param name="cancellationToken">Gives up between two entries.</param>
    /// <exception cref="RevisionCompactedException">A compaction has overtaken the read.</exception>
    public static (List<KeyValueEntry> Entries, bool More) Read(
        StoreService service, RangeQuery query, long limit, RangeReservation reserve, CancellationToken cancellationToken)
    {
        try
        {
            return (service.Store ?? throw RequestErrors.NoStore()).Read(query, (root, range) => new WholeRangeReader(root, range, cancellationToken).Read(limit, reserve));
        }
        catch (ObjectDisposedException)
        {
            throw new NotReadyException(RequestErrors.Stopped);
        }
    }

    private (List<KeyValueEntry>, bool) Read(long limit, RangeReservation reserve)
    {
        if (_root.Header.Judge(_options.Revision, _root.AppliedIndex) is not StoreStatus.Ok and var status)
            throw StoreErrors.Of(status, status == StoreStatus.Compacted ? _root.Header.CompactRevision : _root.AppliedIndex);

        // No list has more, and no reservation allows as many.
        int countMax = (int)Math.Min(limit, Array.MaxLength);
        bool isSorted = _options.OrderBy != RangeOrder.Key;
        int count = Passing().Take(countMax + 1).Count();
        bool more = count > countMax;
        count = Math.Min(count, countMax);
        reserve(count, bytes: 0);

        IEnumerable<KeyValueRecord> chosen = isSorted && more ? FirstInOrder(count) : Passing().Take(count);
        reserve(entries: 0, chosen.Sum(record => (long)record.KeyBytes.Length + (_options.KeysOnly ? 0 : _root.Values.LengthOf(record))));

        List<KeyValueRecord> records = new(count);
        foreach (KeyValueRecord record in chosen) records.Add(_options.KeysOnly ? record : Load(record));
        if (_range.IsCompacted) throw StoreErrors.Of(StoreStatus.Compacted, Math.Max(_root.Header.CompactRevision, _options.Revision + 1));
        if (isSorted) Sort(records);
        return (records.ConvertAll(record => record.ToEntry(withValue: !_options.KeysOnly)), more);
    }

    private IEnumerable<KeyValueRecord> Passing() => _range.Records(_options.Descending && _options.OrderBy == RangeOrder.Key).Where(record => RangeReader.Passes(record, _options));

    /// <summary>The records that a sorted range begins with, in no order.</summary>
    private IEnumerable<KeyValueRecord> FirstInOrder(int count)
    {
        PriorityQueue<KeyValueRecord, KeyValueRecord> lastOnTop = new(count, Comparer<KeyValueRecord>.Create((left, right) => Compare(right, left, areLoaded: false)));
        foreach (KeyValueRecord record in Passing())
        {
            if (lastOnTop.Count < count) lastOnTop.Enqueue(record, record);
            else lastOnTop.EnqueueDequeue(record, record);
        }

        return lastOnTop.UnorderedItems.Select(static item => item.Element);
    }

    /// <summary>By a heap, because the library's sorts wrap what a comparison throws, and one of values can fail or be cancelled.</summary>
    private void Sort(List<KeyValueRecord> records)
    {
        PriorityQueue<KeyValueRecord, KeyValueRecord> firstOnTop =
            new(records.Count, Comparer<KeyValueRecord>.Create((left, right) => Compare(left, right, areLoaded: !_options.KeysOnly)));
        firstOnTop.EnqueueRange(records.Select(static record => (record, record)));
        for (int i = 0; i < records.Count; i++) records[i] = firstOnTop.Dequeue();
    }

    /// <summary>Of equal entries the lower key comes first, in both directions.</summary>
    private int Compare(KeyValueRecord left, KeyValueRecord right, bool areLoaded)
    {
        int order = _options.OrderBy switch
        {
            RangeOrder.Version => left.Version.CompareTo(right.Version),
            RangeOrder.CreateRevision => left.CreateRevision.CompareTo(right.CreateRevision),
            RangeOrder.Revision => left.ModifyRevision.CompareTo(right.ModifyRevision),
            _ when areLoaded => left.Value.Span.SequenceCompareTo(right.Value.Span),
            _ => Load(left).Value.Span.SequenceCompareTo(Load(right).Value.Span),
        };
        return order == 0 ? left.KeyBytes.SequenceCompareTo(right.KeyBytes) : _options.Descending ? -order : order;
    }

    private KeyValueRecord Load(KeyValueRecord record)
    {
        _cancellationToken.ThrowIfCancellationRequested();
        return _root.Values.Load(record);
    }
}
