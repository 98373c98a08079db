using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine;

/// <summary>
/// What it takes to put a range of keys back as it was. Making a plan changes nothing. The plan holds the old values itself, so it can be applied after history
/// has been compacted; beyond 4 MiB they are in a temporary file, until the plan is disposed of. One call at a time.
/// </summary>
public sealed class RevertPlan : IDisposable
{
    private readonly RevertSpool _spool = new();
    private readonly long[] _counts = new long[(int)RevertAction.Leased + 1];
    private readonly RevertWriter _writer;
    private readonly IKeyValueClient _client;
    private readonly KeyRange _keys;

    /// <summary>The keys that were left alone because they had changed, in order.</summary>
    private readonly List<ReadOnlyMemory<byte>> _conflicts = [];
    private long _bytes;

    private RevertPlan(IKeyValueClient client, KeyRange keys, long revision, long undoRevision) =>
        (_client, _keys, _writer, Revision, UndoRevision) = (client, keys, new RevertWriter(client, _spool.Read()), revision, undoRevision);

    /// <summary>The revision whose state the keys get. A revert that was broken off is completed by a new plan for this revision.</summary>
    public long Revision { get; }

    /// <summary>The store's revision when the plan was begun. A revert to it undoes this revert.</summary>
    public long UndoRevision { get; }

    /// <summary>How many keys the plan would change.</summary>
    public long Count => _counts.Sum() - CountOf(RevertAction.Leased);

    /// <summary>Whether all changes fit into one revision: up to 127 keys and 1 MiB. If not, readers see the revert in parts.</summary>
    public bool IsAtomic => RevertWriter.FitsOneTransaction(Count, _bytes);

    /// <summary>What <see cref="ApplyAsync"/> has certainly done so far, also after it has thrown.</summary>
    public RevertResult Progress => _writer.Progress;

    /// <summary>After <see cref="ApplyAsync"/> has thrown: how many further keys it may have changed.</summary>
    public int KeysInDoubt => _writer.KeysInDoubt;

    internal static RangeOptions Pages { get; } = new() { Limit = StoreLimits.PageEntriesMax };

    /// <summary>Of the archive that the old values are from; null: they are from the store's history.</summary>
    internal string? ArchiveHistory { get; set; }

    /// <summary>Told the progress after each transaction.</summary>
    internal Action<RevertResult>? OnProgress { get; set; }

    /// <summary>How many keys have this action.</summary>
    public long CountOf(RevertAction action) => _counts[(int)action];

    /// <summary>Every key that the plan would change, and every key that it leaves alone because of a lease, in order of key.</summary>
    /// <exception cref="IOException">The temporary file cannot be read.</exception>
    public IEnumerable<RevertChange> ReadChanges() => _spool.Read();

    /// <summary>
    /// Makes the changes, as ordinary transactions under the client's rights. A key that has changed since the plan was made is left alone. After an exception or
    /// a cancellation, call it again: it goes on where it was.
    /// </summary>
    /// <param name="onConflict">Told each key that is left alone because it has changed.</param>
    /// <param name="cancellationToken">Stops the revert. What has been changed stays.</param>
    /// <exception cref="DEngineException">A transaction was refused, or has failed several times. See <see cref="Progress"/> and <see cref="KeysInDoubt"/>.</exception>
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
    /// Reads the range again, and gives the reverted keys that another writer has changed since, in order of key. Call it some seconds after
    /// <see cref="ApplyAsync"/>, so that programs which watch the keys have had time to react.
    /// </summary>
    /// <exception cref="DEngineException">The keys could not be read; trying again is always safe.</exception>
    public IAsyncEnumerable<RevertChange> ReadUndoneAsync(CancellationToken cancellationToken = default) =>
        RevertDifference.ReadUndoneAsync(_client, _keys, ReadReverted(), cancellationToken);

    /// <inheritdoc/>
    public void Dispose()
    {
        _writer.Dispose();
        _spool.Dispose();
    }

    /// <summary>Fails if the cluster cannot be reached, or the caller may not read the keys.</summary>
    internal static async Task<long> ReadStoreRevisionAsync(IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken)
    {
        RangeOptions first = new() { Limit = 1, KeysOnly = true, Consistency = ReadConsistency.Linearizable };
        return (await client.GetRangeAsync(keys, first, cancellationToken).ConfigureAwait(false)).StoreRevision;
    }

    /// <param name="client">The store.</param>
    /// <param name="keys">What to put back.</param>
    /// <param name="revision">Of the past state.</param>
    /// <param name="past">The entries that the range had then, in order of key.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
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
