using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Keeps a command out of a lone node's log until the values that it reads are in memory, and holds them there until it is applied (K6). A committed entry
/// must be applied, and no peer could give back a value that it needs.
/// </summary>
internal sealed class ValueGate(IPagedStore store, RaftNode raft, ISnapshotPort jobs)
{
    /// <summary>The loop looks at so many values that a command may read. Beyond that it finds out which of them the command does read.</summary>
    private const int CandidatesMax = 1024;

    /// <summary>The values of the entries that are not applied yet, in the order of the log.</summary>
    private readonly Queue<(long Index, HeldValues Values)> _held = new();
    private long _heldBytes;

    /// <summary>Reads for the first command in line.</summary>
    private ValueFetch? _fetch;
    private HeldValues? _fetched;

    /// <summary>What the first command in line was last found to wait for.</summary>
    public GateWait Wait { get; private set; }

    private IValueStore State => store.Engine.Keys.Values;

    private int HeldBytesMax => store.Engine.Limits.Of(StepLimit.GateBytes, StoreLimits.StoredBytesMax);

    /// <summary>Whether another look at the first command in line would be in vain.</summary>
    /// <param name="isSettled">As for <see cref="Judge"/>.</param>
    public bool IsClosed(bool isSettled) => Wait == GateWait.ForRead ? _fetch is not null : Wait == GateWait.ForLog && !isSettled;

    /// <summary>Says whether a command may enter the log now. It reads no page.</summary>
    /// <param name="payload">Of the command.</param>
    /// <param name="isSettled">No entry in the log will change a key, so the command would meet the present state.</param>
    public GateVerdict Judge(ReadOnlySpan<byte> payload, bool isSettled)
    {
        if (HeldValues.KeysReadBy(payload, store.Engine.Parser) is not [_, ..] keys) return default;
        if (!isSettled && _heldBytes > HeldBytesMax) return new(GateWait.ForLog);
        if (HoldAll(keys) is { } all) return new(GateWait.None, all);

        // Earlier entries may change which branch a transaction takes, so only the verdict on a settled state is final.
        var needed = new HeldValues(State, store.Engine.Parser);
        _ = needed.TryGather(payload, () => store.Engine.Keys.Live.Present, FindInMemory);
        if (needed.FirstMissed is { } missed && !store.IsUnreadable(missed)) return new(GateWait.ForRead);
        if (!isSettled) return new(GateWait.ForLog);
        return needed.FirstMissed is not { } lost ? new(GateWait.None, needed)
            : new(GateWait.None, Refusal: new(CommandStatus.NoLeader, RefusalCause.LostValue) { Subject = ShownKey.Of(lost.KeyBytes) });
    }

    /// <summary>The first command in line waits.</summary>
    /// <param name="wait">From its verdict.</param>
    /// <param name="line">That command and those behind it, whose values go into the cache.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Close(GateWait wait, IEnumerable<Entry> line, TimeSpan now)
    {
        Wait = wait;
        if (wait != GateWait.ForRead || _fetch is not null) return;
        _fetch = store.BeginFetch([.. line.Take(store.Engine.Limits.Of(StepLimit.FetchedEntries, ValueFetch.EntriesMax))]);
        raft.OnReadBegun(now);
        jobs.Submit(new SnapshotRequest.ForStore(_fetch));
    }

    /// <summary>The first command has left the line.</summary>
    public void Open()
    {
        if (Wait != GateWait.None) (Wait, _fetched) = (GateWait.None, null);
    }

    /// <summary>Takes what a fetch has read. The store has noted a value that it could not read, so the next verdict refuses the command.</summary>
    /// <returns>False: the fetch is not this gate's.</returns>
    public bool TryTake(ValueFetch fetch)
    {
        if (fetch != _fetch) return false;
        (_fetch, _fetched) = (null, Wait == GateWait.None ? null : fetch.Values);
        return true;
    }

    /// <summary>A command has entered the log at this index, and the values are those of its verdict.</summary>
    public void Hold(long index, HeldValues values)
    {
        _held.Enqueue((index, values));
        _heldBytes += values.Bytes;
    }

    /// <summary>Lets go of the values of the entries up to this one.</summary>
    public void Release(long appliedIndex)
    {
        while (_held.TryPeek(out (long Index, HeldValues Values) oldest) && oldest.Index <= appliedIndex) _heldBytes -= _held.Dequeue().Values.Bytes;
    }

    /// <summary>A value that is held for the oldest entry; null: it is not.</summary>
    public ReadOnlyMemory<byte>? FindHeld(in Row row) => _held.TryPeek(out (long Index, HeldValues Values) oldest) ? oldest.Values.Find(State, row) : null;

    /// <summary>Holds every value of these keys. Whatever earlier entries do, the command then reads one of them, or a value that those entries put.</summary>
    /// <returns>Null: one is not in memory, or they are too many.</returns>
    private HeldValues? HoldAll(List<KeyRange> keys)
    {
        var all = new HeldValues(State);
        int left = store.Engine.Limits.Of(StepLimit.GateValues, CandidatesMax);
        foreach (KeyRange range in keys)
        {
            foreach (Row row in TreeReader.Range(store.Engine.Keys.Live.Present, range))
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

/// <summary>What the <see cref="ValueGate"/> says of a command. The default lets it pass.</summary>
/// <param name="Wait">None: it is proposed or refused now.</param>
/// <param name="Values">To be held until it is applied; null: it reads none.</param>
/// <param name="Refusal">It needs a value that cannot be read; null: it does not.</param>
internal readonly record struct GateVerdict(GateWait Wait, HeldValues? Values = null, Refusal? Refusal = null);
