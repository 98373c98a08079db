using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine;

/// <summary>The changes that revert a range of keys to an earlier state. Creating a plan changes nothing. This type is not thread-safe.</summary>
/// <remarks>
/// The plan holds the old values, so it can be applied after the history has been compacted. If they exceed 4 MiB, they are kept in a temporary file until the
/// plan is disposed.
/// </remarks>
public sealed class RevertPlan : IDisposable
{
    private readonly RevertSpool _spool = new();
    private readonly long[] _counts = new long[(int)RevertAction.Leased + 1];
    private readonly RevertWriter _writer;
    private readonly IKeyValueClient _client;
    private readonly KeyRange _keys;

    /// <summary>The keys that were skipped because they had changed, in key order.</summary>
    private readonly List<ReadOnlyMemory<byte>> _conflicts = [];
    private long _bytes;

    private RevertPlan(IKeyValueClient client, KeyRange keys, long revision, long undoRevision) =>
        (_client, _keys, _writer, Revision, UndoRevision) = (client, keys, new RevertWriter(client, _spool.Read()), revision, undoRevision);

    /// <summary>Gets the revision that the keys are reverted to. To complete an interrupted revert, create a new plan for this revision.</summary>
    public long Revision { get; }

    /// <summary>Gets the store's revision when planning began. To undo the plan after applying it, revert the same keys to this revision.</summary>
    public long UndoRevision { get; }

    /// <summary>Gets the number of keys that the revert plan would change.</summary>
    public long Count => _counts.Sum() - CountOf(RevertAction.Leased);

    /// <summary>
    /// Gets whether all changes fit in one transaction: up to 127 keys and 1 MiB, or a single key of any size. If they do not, readers can observe a partial
    /// revert.
    /// </summary>
    public bool IsAtomic => RevertWriter.FitsOneTransaction(Count, _bytes);

    /// <summary>Gets how many keys <see cref="ApplyAsync"/> is known to have reverted or skipped so far, even after it has thrown an exception.</summary>
    public RevertResult Progress => _writer.Progress;

    /// <summary>
    /// Gets the number of keys that may or may not have been reverted when <see cref="ApplyAsync"/> threw an exception. <see cref="Progress"/> does not count
    /// them.
    /// </summary>
    public int KeysInDoubt => _writer.KeysInDoubt;

    internal static RangeOptions Pages { get; } = new() { Limit = StoreLimits.PageEntriesMax };

    /// <summary>The lineage of the archive that the old values come from, or null if they come from the store's history.</summary>
    internal string? ArchiveHistory { get; set; }

    /// <summary>Called with the progress after each transaction.</summary>
    internal Action<RevertResult>? OnProgress { get; set; }

    /// <summary>Returns the number of keys in the plan that have the specified action.</summary>
    public long CountOf(RevertAction action) => _counts[(int)action];

    /// <summary>
    /// Enumerates, in key order, the keys that the revert plan would change or skip. It skips a key that has a lease, or had one at the revision to revert to.
    /// </summary>
    /// <exception cref="IOException">The temporary file cannot be read.</exception>
    public IEnumerable<RevertChange> ReadChanges() => _spool.Read();

    /// <summary>
    /// Applies the plan as ordinary transactions, with the client's permissions. A key that has changed since the plan was created is skipped. After an
    /// exception or a cancellation, call this method again to continue where it stopped.
    /// </summary>
    /// <param name="onConflict">A callback for each key that is skipped because it has changed.</param>
    /// <param name="cancellationToken">Cancels the revert. Changes that were already applied remain.</param>
    /// <exception cref="DEngineException">
    /// A transaction was rejected, or failed several times. See <see cref="Progress"/> and <see cref="KeysInDoubt"/>.
    /// </exception>
    public async Task<RevertResult> ApplyAsync(Action<RevertChange>? onConflict = null, CancellationToken cancellationToken = default)
    {
        while (await _writer.WriteNextAsync(cancellationToken).ConfigureAwait(false) is { } conflicts)
        {
            _conflicts.AddRange(conflicts.Select(static conflict => conflict.Key));
            if (onConflict is not null) conflicts.ForEach(onConflict);
            OnProgress?.Invoke(Progress);
        }

        return Progress;
    }

    /// <summary>
    /// Reads the range again, and returns the reverted keys that another writer has changed since, in key order. An application that watches the keys may
    /// overwrite the revert, so call this method a few seconds after <see cref="ApplyAsync"/>.
    /// </summary>
    /// <exception cref="DEngineException">The keys could not be read. It is always safe to retry.</exception>
    public IAsyncEnumerable<RevertChange> ReadUndoneAsync(CancellationToken cancellationToken = default) =>
        RevertDifference.ReadUndoneAsync(_client, _keys, ReadReverted(), cancellationToken);

    /// <inheritdoc/>
    public void Dispose()
    {
        _writer.Dispose();
        _spool.Dispose();
    }

    /// <summary>Returns the store's current revision. It fails if the cluster cannot be reached, or if the caller has no permission to read the keys.</summary>
    internal static async Task<long> ReadStoreRevisionAsync(IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken)
    {
        RangeOptions first = new() { Limit = 1, KeysOnly = true, Consistency = ReadConsistency.Linearizable };
        return (await client.GetRangeAsync(keys, first, cancellationToken).ConfigureAwait(false)).StoreRevision;
    }

    /// <param name="client">The key-value client.</param>
    /// <param name="keys">The range to revert.</param>
    /// <param name="revision">The revision of the past state.</param>
    /// <param name="past">The range's entries at that revision, in key order.</param>
    /// <param name="cancellationToken">Cancels the reads.</param>
    internal static async Task<RevertPlan> MakeAsync(
        IKeyValueClient client, KeyRange keys, long revision, IAsyncEnumerable<KeyValueEntry> past, CancellationToken cancellationToken)
    {
        var plan = new RevertPlan(client, keys, revision, await ReadStoreRevisionAsync(client, keys, cancellationToken).ConfigureAwait(false));
        try
        {
            await foreach (RevertChange change in RevertDifference.ReadAsync(client, keys, past, cancellationToken).ConfigureAwait(false))
            {
                plan._spool.Add(change);
                plan._counts[(int)change.Action]++;
                if (change.Action != RevertAction.Leased) plan._bytes += RevertWriter.BytesOf(change);
            }

            plan._spool.Complete();
            return plan;
        }
        catch
        {
            plan.Dispose();
            throw;
        }
    }

    private IEnumerable<RevertChange> ReadReverted()
    {
        (long left, int conflicts) = (Progress.Reverted + Progress.Conflicts, 0);
        foreach (RevertChange change in _spool.Read().Where(static change => change.Action != RevertAction.Leased).TakeWhile(_ => left-- > 0))
        {
            if (conflicts < _conflicts.Count && _conflicts[conflicts].Span.SequenceEqual(change.Key.Span)) conflicts++;
            else yield return change;
        }
    }
}
