using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>The entries of a range at one revision, in the order of their keys.</summary>
/// <param name="service">Of the node that has answered the query.</param>
/// <param name="query">Names its revision. Its limit does not count.</param>
internal class RangeList(StoreService service, RangeQuery query) : StoredList(service, query.Options.Revision)
{
    protected RangeQuery Query => query;

    protected override int BeforeStep => query.BeforeStep;

    protected override bool HasValues => !query.Options.KeysOnly;

    protected override bool FillsCache => query.Keys.IsSingleKey;

    protected override Func<KeyValueRecord, bool> IsAhead => record =>
        IsInRange(record) && (PassedKey is not { } passed || OrderOf(record, passed) > 0) && (LastKey is not { } last || OrderOf(record, last) <= 0);

    /// <summary>The list in the order that the query asks for.</summary>
    public static RangeList Of(StoreService service, RangeQuery query, AnswerRoom room, CancellationToken cancellationToken) =>
        query.Options.OrderBy == RangeOrder.Key || query.Keys.IsSingleKey ? new RangeList(service, query) : new SortedRangeList(service, query, room, cancellationToken);

    protected override IEnumerable<Item> Items(PublishedRoot root) => PassedKey is not null && query.Keys.IsSingleKey
        ? []
        : Passing(root, PassedKey is null ? query.Keys : query.Keys.Behind(PassedKey, query.Options.Descending)).Select(static record => new Item(record));

    /// <summary>The records that pass the query's filters.</summary>
    protected IEnumerable<KeyValueRecord> Passing(PublishedRoot root, KeyRange keys) =>
        Records(root, keys, query.Options.Descending).Where(record => RangeReader.Passes(record, query.Options));

    protected bool IsInRange(KeyValueRecord record) => query.Keys.Contains(record.KeyBytes) && RangeReader.Passes(record, query.Options);

    private int OrderOf(KeyValueRecord record, byte[] key) => query.Options.Descending ? key.AsSpan().SequenceCompareTo(record.KeyBytes) : record.KeyBytes.SequenceCompareTo(key);
}
