namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Builds the full result of a transaction from its small reply. The operations that ran are the transaction's <em>steps</em>. They are numbered from 0, and
/// a nested transaction comes before its own operations. The reply has one number for each step: the new lease of a put, the count of a delete, or 1 if a
/// nested transaction succeeded. The reply has no keys or values, so the entries of the result are read from the store's history.
/// </summary>
internal sealed class TxnOutcome
{
    private static readonly RangeOptions Deleted = new() { Limit = StoreLimits.PageEntriesMax };

    private readonly Txn _transaction;
    private readonly StoreReply _reply;
    private readonly bool _isReadOnly;
    private readonly List<RangeQuery> _reads = [];

    /// <exception cref="InvalidDataException">The reply does not belong to this transaction.</exception>
    public TxnOutcome(Txn transaction, StoreReply reply)
    {
        (_transaction, _reply, _isReadOnly) = (transaction, reply, transaction.IsReadOnly);
        int step = 0;
        GatherReads(transaction.Branch(reply.Succeeded), ref step);
    }

    /// <summary>The ranges that must be read to build the result, in the order of the steps.</summary>
    public IReadOnlyList<RangeQuery> Reads => _reads;

    /// <param name="pages">One page for each of <see cref="Reads"/>, or null if the pages are unavailable.</param>
    public TxnResult ToResult(IReadOnlyList<RangeResult>? pages)
    {
        (int step, int page) = (0, 0);
        return ResultOf(_transaction, _reply.Succeeded, pages, ref step, ref page);
    }

    private long NumberOf(int step) =>
        step < _reply.Numbers.Length ? _reply.Numbers[step]
        : throw new InvalidDataException($"The reply to a transaction is incomplete: it has no result for step {step} of the transaction.");

    private RangeQuery? ReadOf(TxnOperation operation, int step) => operation switch
    {
        GetOperation { Options.Revision: > 0 } get =>
            new RangeQuery(get.Keys, get.Options) { BeforeStep = _isReadOnly ? RangeQuery.WholeRevision : RangeQuery.AfterLastStep },
        GetOperation get => Before(step, get.Keys, get.Options),
        PutOperation { Options.WithPrevious: true } put => Before(step, put.Key, RangeOptions.Default),
        DeleteOperation { WithPrevious: true } delete when NumberOf(step) > 0 => Before(step, delete.Keys, Deleted),
        _ => null,
    };

    /// <summary>
    /// Returns a query for the state just before a step. A read-only transaction has no entry of its own, so it sees the whole revision at which it was
    /// evaluated.
    /// </summary>
    private RangeQuery Before(int step, KeyRange keys, RangeOptions options) =>
        new(keys, options with { Revision = _reply.Index }) { BeforeStep = _isReadOnly ? RangeQuery.WholeRevision : step };

    private void GatherReads(TxnOperation[] branch, ref int step)
    {
        foreach (TxnOperation operation in branch)
        {
            if (ReadOf(operation, step) is { } read) _reads.Add(read);
            long number = NumberOf(step++);
            if (operation is Txn nested) GatherReads(nested.Branch(number == 1), ref step);
        }
    }

    private TxnResult ResultOf(Txn transaction, bool succeeded, IReadOnlyList<RangeResult>? pages, ref int step, ref int page)
    {
        TxnOperation[] branch = transaction.Branch(succeeded);
        var responses = new TxnResponse[branch.Length];
        for (int i = 0; i < branch.Length; i++)
        {
            RangeQuery? query = ReadOf(branch[i], step);
            RangeResult? read = query is null ? null : pages?[page++];
            IReadOnlyList<KeyValueEntry>? entries = query is null ? [] : read?.Entries;
            long number = NumberOf(step++);
            responses[i] = branch[i] switch
            {
                PutOperation => new TxnResponse(TxnResponseKind.Put, entries) { Lease = number, More = read?.More == true, Unread = read?.Unread },
                DeleteOperation => new TxnResponse(TxnResponseKind.Delete, entries) { Deleted = number, More = read?.More == true, Unread = read?.Unread },
                GetOperation => new TxnResponse(TxnResponseKind.Get, entries) { Count = read?.Count, More = read?.More == true, Unread = read?.Unread },
                _ => new TxnResponse(TxnResponseKind.Txn, entries) { Nested = ResultOf((Txn)branch[i], number == 1, pages, ref step, ref page) },
            };
        }

        return new TxnResult(succeeded, _reply.Index, responses) { StoreRevision = _reply.StoreRevision, AreValuesUnavailable = pages is null };
    }
}
