using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>The entries of a range at one revision, in the order of their keys.</summary>
/// <param name="scope">The scope that has executed the query.</param>
/// <param name="query">The query, which must specify its revision. Its limit does not restrict the list.</param>
internal class RangeList(ResponseScope scope, RangeQuery query) : StoredList(scope, query.Options.Revision)
{
    protected RangeQuery Query => query;

    protected override int BeforeStep => query.BeforeStep;

    protected override bool HasValues => !query.Options.KeysOnly;

    protected override bool FillsCache => query.Keys.IsSingleKey;

    /// <summary>Creates a list in the order that the query requests.</summary>
    public static RangeList Of(ResponseScope scope, RangeQuery query, CancellationToken cancellationToken) =>
        query.Options.OrderBy == RangeOrder.Key || query.Keys.IsSingleKey ? new RangeList(scope, query) : new SortedRangeList(scope, query, cancellationToken);

    protected override IEnumerable<Item> Items(PublishedRoot root) => PassedKey is not null && query.Keys.IsSingleKey
        ? []
        : FilteredRecords(root, PassedKey is null ? query.Keys : query.Keys.After(PassedKey, query.Options.Descending), query.Options.Descending)
            .Select(static record => new Item(record));

    /// <summary>The versions that pass the query's filters.</summary>
    protected IEnumerable<Row> FilteredRecords(PublishedRoot root, KeyRange keys, bool descending) =>
        Records(root, keys, descending).Where(record => RangeReader.Matches(record, query.Options));
}
