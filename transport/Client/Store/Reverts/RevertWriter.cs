using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine.Store;

/// <summary>
/// Writes the changes of a plan, with as many in each transaction as fit. Each key has its own condition, so a key that has changed does not block the others.
/// </summary>
internal sealed class RevertWriter(IKeyValueClient client, IEnumerable<RevertChange> changes) : IDisposable
{
    /// <summary>
    /// The maximum number of keys in a batch. Each key is a nested transaction, which may use only the part of the operation limit that its parent has not
    /// used, and which needs one operation.
    /// </summary>
    private const int BatchKeysMax = StoreLimits.OperationsMax - 1;

    /// <summary>The maximum size of a batch, which is half of what every node accepts. A larger change is sent by itself.</summary>
    private const int BatchBytesMax = StoreLimits.TransactionBytesFloor / 2;

    private const int AttemptsMax = 4;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private readonly IEnumerator<RevertChange> _changes = changes.Where(static change => change.Action != RevertAction.Leased).GetEnumerator();
    private readonly List<RevertChange> _batch = [];

    /// <summary>The change that has been read, but did not fit into the batch.</summary>
    private RevertChange? _next;

    /// <summary>Whether an attempt to write the current batch may have been applied.</summary>
    private bool _isInDoubt;

    public RevertResult Progress { get; private set; }

    public int KeysInDoubt => _isInDoubt ? _batch.Count : 0;

    public static long BytesOf(in RevertChange change) => (2L * change.Key.Length) + change.Value.Length;

    public static bool FitsOneTransaction(long keys, long bytes) => keys <= 1 || (keys <= BatchKeysMax && bytes <= BatchBytesMax);

    /// <summary>Writes the next batch. After an exception, the next call continues with the same batch.</summary>
    /// <returns>The batch's keys that were skipped, or null if nothing was left to write.</returns>
    public async Task<List<RevertChange>?> WriteNextAsync(CancellationToken cancellationToken)
    {
        if (_batch.Count == 0) FillBatch();
        if (_batch.Count == 0) return null;
        for (int attempt = 1; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                return await CommitAsync(cancellationToken).ConfigureAwait(false);
            }
            catch (DEngineException error) when (attempt < AttemptsMax && TransientErrors.IsTransientForIdempotentWrite(error))
            {
                // A retry writes only the keys that are still as the plan recorded them. A key that the first attempt wrote has a different revision.
                await Task.Delay(Pause * attempt, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public void Dispose() => _changes.Dispose();

    private static Txn TransactionFor(RevertChange change) => Txn.If(Txn.Revision(KeyRange.Key(change.Key)).Is(change.Revision))
        .Then(change.Action == RevertAction.Delete ? Txn.Delete(KeyRange.Key(change.Key)) : Txn.Put(change.Key, change.Value));

    private void FillBatch()
    {
        for (long bytes = 0; (_next ??= _changes.MoveNext() ? _changes.Current : null) is { } change; _next = null)
        {
            if (!FitsOneTransaction(_batch.Count + 1, bytes += BytesOf(change))) return;
            _batch.Add(change);
        }
    }

    private async Task<List<RevertChange>> CommitAsync(CancellationToken cancellationToken)
    {
        bool wasInDoubt = _isInDoubt;
        _isInDoubt = true;
        TxnResult result;
        try
        {
            result = await client.CommitAsync(Txn.Do(_batch.Select(TransactionFor)), null, cancellationToken).ConfigureAwait(false);
        }
        catch (DEngineException error) when (error is not UnknownOutcomeException)
        {
            _isInDoubt = wasInDoubt;
            throw;
        }

        List<RevertChange> conflicts = [];
        foreach ((RevertChange change, TxnResponse response) in _batch.Zip(result.Responses))
        {
            if (!response.Nested!.Succeeded && !(wasInDoubt && await IsRevertedAsync(change, cancellationToken).ConfigureAwait(false))) conflicts.Add(change);
        }

        Progress = new RevertResult(Progress.Reverted + _batch.Count - conflicts.Count, Progress.Conflicts + conflicts.Count, result.Revision);
        _batch.Clear();
        _isInDoubt = false;
        return conflicts;
    }

    /// <summary>
    /// Returns whether the change is in effect. This distinguishes the write of an attempt whose response was lost from another writer's change.
    /// </summary>
    private async Task<bool> IsRevertedAsync(RevertChange change, CancellationToken cancellationToken)
    {
        RangeOptions newest = new() { Consistency = ReadConsistency.Linearizable };
        IReadOnlyList<KeyValueEntry> found = (await client.GetRangeAsync(KeyRange.Key(change.Key), newest, cancellationToken).ConfigureAwait(false)).Entries;
        return RevertDifference.IsInEffect(change, found is [var entry] ? entry : null);
    }
}
