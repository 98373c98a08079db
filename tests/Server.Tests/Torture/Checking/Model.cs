using System.Collections.Immutable;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>The keys at one revision, and a transaction's effect on them per docs/guides/store.md. It shares no logic with the store.</summary>
internal sealed class Model(ImmutableSortedDictionary<string, Row> rows)
{
    public static Model Empty { get; } = new(ImmutableSortedDictionary.Create<string, Row>(StringComparer.Ordinal));

    public IEnumerable<Row> Rows => rows.Values;

    public static bool Contains(KeyRange keys, string key) => keys.Contains(System.Text.Encoding.UTF8.GetBytes(key));

    public Row? Find(string key) => rows.GetValueOrDefault(key);

    public Model With(IEnumerable<Change> changes) =>
        new(changes.Aggregate(rows, (result, change) => change.Now is null ? result.Remove(change.Key) : result.SetItem(change.Key, change.Now)));

    /// <summary>Returns the response of a transaction that runs as this revision, and its changes in order.</summary>
    public (string Answer, List<Change> Changes) Run(Txn transaction, long revision)
    {
        List<Change> changes = [];
        return (Run(transaction, revision, changes), changes);
    }

    /// <summary>Conditions see this state. Operations also see the changes of the operations before them.</summary>
    private string Run(Txn transaction, long revision, List<Change> changes)
    {
        bool succeeded = transaction.Conditions.All(Holds);
        return Texts.Branch(succeeded, (succeeded ? transaction.Success : transaction.Failure).Select(operation => operation switch
        {
            PutOperation put => With(changes).Put(put, revision, changes),
            DeleteOperation delete => With(changes).Delete(delete, changes),
            GetOperation get => With(changes).Get(get.Keys, get.Options),
            _ => Run((Txn)operation, revision, changes),
        }));
    }

    private bool Holds(TxnCondition condition) => Within(condition.Keys).DefaultIfEmpty().All(row =>
    {
        int? order = condition.Target switch
        {
            CompareTarget.Value => row is null ? null : string.CompareOrdinal(row.Value, Values.TagOf(condition.Value.Span)),
            CompareTarget.Version => (row?.Version ?? 0).CompareTo(condition.Number),
            CompareTarget.CreateRevision => (row?.CreateRevision ?? 0).CompareTo(condition.Number),
            CompareTarget.Revision => (row?.Revision ?? 0).CompareTo(condition.Number),
            _ => (row?.Lease ?? 0).CompareTo(condition.Number),
        };
        return condition.Result switch
        {
            CompareResult.Equal => order == 0,
            CompareResult.Less => order < 0,
            CompareResult.Greater => order > 0,
            _ => order is not (null or 0),
        };
    });

    private string Put(PutOperation put, long revision, List<Change> changes)
    {
        string key = Texts.Of(put.Key);
        Row? old = Find(key);
        string value = put.Options.KeepValue ? old!.Value : Values.TagOf(put.Value.Span);
        long lease = put.Options.KeepLease ? old!.Lease : put.Options.Lease;
        changes.Add(new Change(key, new Row(key, value, revision, old?.CreateRevision ?? revision, (old?.Version ?? 0) + 1, lease), old));
        return Texts.Put(put.Options.WithPrevious && old is not null ? [old] : []);
    }

    private string Delete(DeleteOperation delete, List<Change> changes)
    {
        Row[] deleted = Within(delete.Keys);
        changes.AddRange(deleted.Select(row => new Change(row.Key, null, row)));
        return Texts.Deleted(deleted.Length, delete.WithPrevious ? deleted : []);
    }

    private string Get(KeyRange keys, RangeOptions options)
    {
        Row[] all = Within(keys);
        Row[] passed = [.. all.Where(row => IsBetween(row.Revision, options.MinRevision, options.MaxRevision)
            && IsBetween(row.CreateRevision, options.MinCreateRevision, options.MaxCreateRevision))];
        Comparison<Row> ascending = options.OrderBy switch
        {
            RangeOrder.Version => (a, b) => a.Version.CompareTo(b.Version),
            RangeOrder.CreateRevision => (a, b) => a.CreateRevision.CompareTo(b.CreateRevision),
            RangeOrder.Revision => (a, b) => a.Revision.CompareTo(b.Revision),
            RangeOrder.Value => (a, b) => string.CompareOrdinal(a.Value, b.Value),
            _ => (a, b) => string.CompareOrdinal(a.Key, b.Key),
        };

        // The sort is stable, so equal rows stay in ascending order of key.
        IEnumerable<Row> page = passed.Order(Comparer<Row>.Create(options.Descending ? (a, b) => ascending(b, a) : ascending)).Take(options.Limit);
        return Texts.Page(options, options.KeysOnly ? page.Select(row => row with { Value = "" }) : page, passed.Length > options.Limit, all.Length);

        static bool IsBetween(long revision, long min, long max) => revision >= min && (max == 0 || revision <= max);
    }

    private Row[] Within(KeyRange keys)
    {
        (string start, string end) = (Texts.Of(keys.Start), Texts.Of(keys.End));
        if (keys.IsSingleKey) return Find(start) is { } row ? [row] : [];
        return [.. Rows.SkipWhile(row => string.CompareOrdinal(row.Key, start) < 0).TakeWhile(row => end == "" || string.CompareOrdinal(row.Key, end) < 0)];
    }
}
