using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// On a node without peers, keeps a command out of the log until the values that it reads are in memory, and holds them there until the command is applied
/// (K6). A committed entry must be applied, and no peer could supply a value that it needs.
/// </summary>
internal sealed class ValueGate(IPagedStore store, RaftNode raft, ISnapshotPort jobs)
{
    /// <summary>
    /// The most values that the loop examines among those that a command may read. Beyond that, it determines which of them the command actually reads.
    /// </summary>
    private const int CandidatesMax = 1024;

    /// <summary>The values held for entries that are not applied yet, in log order.</summary>
    private readonly Queue<(long Index, HeldValues Values)> _held = new();
    private long _heldBytes;

    /// <summary>The fetch that reads values for the first command in the queue.</summary>
    private ValueFetch? _fetch;
    private HeldValues? _fetched;

    /// <summary>What the first command in the queue was waiting for when it was last checked.</summary>
    public GateWait Wait { get; private set; }

    private IValueStore State => store.Engine.Keys.Values;

    private int HeldBytesMax => store.Engine.Limits.Of(StepLimit.GateBytes, StoreLimits.StoredBytesMax);

    /// <summary>Returns true if checking the first command in the queue again would have no effect.</summary>
    /// <param name="isSettled">As for <see cref="Check"/>.</param>
    public bool IsClosed(bool isSettled) => Wait == GateWait.ForRead ? _fetch is not null : Wait == GateWait.ForLog && !isSettled;

    /// <summary>Decides whether a command may enter the log now. It reads no page.</summary>
    /// <param name="payload">The command's payload.</param>
    /// <param name="isSettled">Whether no entry in the log will change a key, so that the command would be applied to the current state.</param>
    public GateResult Check(ReadOnlySpan<byte> payload, bool isSettled)
    {
        if (HeldValues.KeysReadBy(payload, store.Engine.Parser) is not [_, ..] keys) return default;
        if (!isSettled && _heldBytes > HeldBytesMax) return new(GateWait.ForLog);
        if (HoldAll(keys) is { } all) return new(GateWait.None, all);

        // Earlier entries may change which branch a transaction takes, so only the result for a settled state is final.
        var needed = new HeldValues(State, store.Engine.Parser);
        _ = needed.TryGather(payload, () => store.Engine.Keys.Live.Current, FindInMemory);
        if (needed.FirstMissed is { } missed && !store.IsUnreadable(missed)) return new(GateWait.ForRead);
        if (!isSettled) return new(GateWait.ForLog);
        return needed.FirstMissed is not { } lost ? new(GateWait.None, needed)
            : new(GateWait.None, Rejection: new(CommandStatus.NoLeader, RejectionCause.LostValue) { Subject = KeyFormatter.Of(lost.KeyBytes) });
    }

    /// <summary>Makes the first command in the queue wait, and starts to read its values if it waits for them.</summary>
    /// <param name="wait">What the command waits for, as returned by <see cref="Check"/>.</param>
    /// <param name="line">That command and the commands after it, whose values are read into the cache.</param>
    /// <param name="now">The time of the pass.</param>
    public void Close(GateWait wait, IEnumerable<Entry> line, TimeSpan now)
    {
        Wait = wait;
        if (wait != GateWait.ForRead || _fetch is not null) return;
        _fetch = store.BeginFetch([.. line.Take(store.Engine.Limits.Of(StepLimit.FetchedEntries, ValueFetch.EntriesMax))]);
        raft.OnReadBegun(now);
        jobs.Submit(new SnapshotRequest.ForStore(_fetch));
    }

    /// <summary>Called when the first command has left the queue.</summary>
    public void Open()
    {
        if (Wait != GateWait.None) (Wait, _fetched) = (GateWait.None, null);
    }

    /// <summary>
    /// Takes the values that a fetch has read. If a value could not be read, the store has recorded that, so the next check rejects the command.
    /// </summary>
    /// <returns>False if the fetch does not belong to this gate.</returns>
    public bool TryTake(ValueFetch fetch)
    {
        if (fetch != _fetch) return false;
        (_fetch, _fetched) = (null, Wait == GateWait.None ? null : fetch.Values);
        return true;
    }

    /// <summary>Holds the values that <see cref="Check"/> returned for a command that has entered the log at this index.</summary>
    public void Hold(long index, HeldValues values)
    {
        _held.Enqueue((index, values));
        _heldBytes += values.Bytes;
    }

    /// <summary>Releases the values of the entries up to and including the given index.</summary>
    public void Release(long appliedIndex)
    {
        while (_held.TryPeek(out (long Index, HeldValues Values) oldest) && oldest.Index <= appliedIndex) _heldBytes -= _held.Dequeue().Values.Bytes;
    }

    /// <summary>Returns a row's value if it is held for the oldest entry, and otherwise null.</summary>
    public ReadOnlyMemory<byte>? FindHeld(in Row row) => _held.TryPeek(out (long Index, HeldValues Values) oldest) ? oldest.Values.Find(State, row) : null;

    /// <summary>
    /// Holds every value in these key ranges. Whatever earlier entries do, the command then reads one of these values, or a value that those entries put.
    /// </summary>
    /// <returns>The values, or null if one of them is not in memory or there are too many.</returns>
    private HeldValues? HoldAll(List<KeyRange> keys)
    {
        var all = new HeldValues(State);
        int left = store.Engine.Limits.Of(StepLimit.GateValues, CandidatesMax);
        foreach (KeyRange range in keys)
        {
            foreach (Row row in TreeReader.Range(store.Engine.Keys.Live.Current, range))
            {
                if (left-- == 0 || all.Bytes > HeldBytesMax || FindInMemory(row) is not { } value) return null;
                all.Hold(row, value);
            }
        }

        return all;
    }

    private ReadOnlyMemory<byte>? FindInMemory(Row row) => State.FindInMemory(row) ?? _fetched?.Find(State, row);
}

/// <summary>What a command waits for at the <see cref="ValueGate"/>.</summary>
internal enum GateWait
{
    None,

    /// <summary>Another thread has to read its values.</summary>
    ForRead,

    /// <summary>The entries that are in the log have to be applied.</summary>
    ForLog,
}

/// <summary>The decision of the <see cref="ValueGate"/> about a command. The default value lets the command pass.</summary>
/// <param name="Wait">What the command waits for, or none if it is proposed or rejected now.</param>
/// <param name="Values">The values to hold until the command is applied, or null if it reads none.</param>
/// <param name="Rejection">The rejection if the command needs a value that cannot be read, and otherwise null.</param>
internal readonly record struct GateResult(GateWait Wait, HeldValues? Values = null, Rejection? Rejection = null);
