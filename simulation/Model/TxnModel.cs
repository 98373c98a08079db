using DEngine.Protocol.KeyValue;

namespace DEngine.Simulation.Model;

/// <summary>Models a transaction. Its operations run one by one on a copy of the store, which is discarded if one of them is rejected.</summary>
/// <param name="before">The state that the conditions see.</param>
/// <param name="newest">The newest state that can be read by its revision.</param>
/// <param name="past">Returns the state at a revision.</param>
/// <param name="newLease">Returns the lease ID that the engine chose at a step.</param>
internal sealed class TxnModel(ModelState before, ModelState newest, Func<long, ModelState> past, Func<int, long> newLease)
{
    private readonly ModelState _before = before;
    private bool _hasPut;

    public ModelState State { get; private set; } = before;

    /// <summary>The first reason for rejecting the transaction, or null if there is none.</summary>
    public (StoreStatus Status, long Detail)? Rejection { get; private set; }

    /// <summary>One number for each operation that ran: a put's new lease, a delete's count, or 1 if a nested transaction succeeded.</summary>
    public List<long> Numbers { get; } = [];

    /// <summary>The records that each executed operation returned, formatted as text.</summary>
    public List<string> Pages { get; } = [];

    public IReadOnlyList<string> Responses => [.. Pages.Zip(Numbers, (page, number) => $"{page} {number}")];

    /// <returns>True if the transaction's conditions hold.</returns>
    public bool Run(Txn transaction)
    {
        bool succeeded = Choose(transaction);
        if (_hasPut && State.ExceedsQuota) Rejection ??= (StoreStatus.QuotaExceeded, State.QuotaBytes);
        return succeeded;
    }

    private static bool Holds(TxnCondition condition, ModelRecord record)
    {
        int order = condition.Target switch
        {
            CompareTarget.Value => string.CompareOrdinal(record.Value, ModelState.Text(condition.Value)),
            CompareTarget.Version => record.Version.CompareTo(condition.Number),
            CompareTarget.CreateRevision => record.Created.CompareTo(condition.Number),
            CompareTarget.Revision => record.Modified.CompareTo(condition.Number),
            _ => record.Lease.CompareTo(condition.Number),
        };
        CompareResult found = order == 0 ? CompareResult.Equal : order < 0 ? CompareResult.Less : CompareResult.Greater;
        return (condition.Target != CompareTarget.Value || record.Version > 0)
            && (condition.Result == CompareResult.NotEqual ? order != 0 : condition.Result == found);
    }

    private bool Choose(Txn transaction)
    {
        var absent = new ModelRecord("", "", 0, 0, 0);
        bool succeeded =
            transaction.Conditions.All(condition => _before.RecordsIn(condition.Keys).DefaultIfEmpty(absent).All(record => Holds(condition, record)));
        foreach (TxnOperation operation in succeeded ? transaction.Success : transaction.Failure)
        {
            int step = Numbers.Count;
            Numbers.Add(0);
            Pages.Add("");
            (string page, long number) = operation switch
            {
                PutOperation put => Put(put, step),
                DeleteOperation delete => Delete(delete),
                GetOperation get => (Get(get), 0),
                _ => (ModelState.Page([]), Choose((Txn)operation) ? 1 : 0),
            };
            (Pages[step], Numbers[step]) = (page, number);
        }

        return succeeded;
    }

    private (string, long) Put(PutOperation put, int step)
    {
        (string key, PutOptions options, long made) = (ModelState.Text(put.Key), put.Options, 0);
        ModelRecord? old = State.Records.GetValueOrDefault(key);
        if (old is null && (options.KeepValue || options.KeepLease)) Rejection ??= (StoreStatus.KeyNotFound, 0);
        if (options.Lease != 0 && !State.Leases.ContainsKey(options.Lease)) Rejection ??= (StoreStatus.LeaseNotFound, options.Lease);
        if (options.TimeToLive is { } timeToLive) State = State.Grant(made = newLease(step), (long)timeToLive.TotalMilliseconds, isImplicit: true);
        State = State.Put(key, options.KeepValue ? old?.Value ?? "" : ModelState.Text(put.Value), options.KeepLease ? old?.Lease ?? 0 : made + options.Lease);
        _hasPut = true;
        return (ModelState.Page(options.WithPrevious && old is not null ? [old] : []), made);
    }

    private (string, long) Delete(DeleteOperation delete)
    {
        ModelRecord[] deleted = State.RecordsIn(delete.Keys);
        State = State.Delete(deleted.Select(record => record.Key));
        return (ModelState.Page(delete.WithPrevious ? deleted : []), deleted.Length);
    }

    private string Get(GetOperation get)
    {
        long revision = get.Options.Revision;
        StoreStatus status = newest.StatusOf(revision);
        if (status == StoreStatus.Ok) return (revision == 0 ? State : past(revision)).Read(get.Keys, get.Options);
        Rejection ??= (status, status == StoreStatus.Compacted ? _before.CompactRevision : newest.Index);
        return "";
    }
}
