using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Testing;

namespace DEngine.Storage.Tests;

/// <summary>The content of a log at one moment.</summary>
internal sealed record LogState(HardState HardState, List<Entry> Entries)
{
    public static LogState Empty => new(default, []);

    public bool IsSameAs(LogState other) => HardState == other.HardState && StorageUnderTest.Difference(Entries, other.Entries) is null;

    public override string ToString() =>
        $"{Entries.Count} entries to {(Entries.Count > 0 ? Entries[^1].Position : LogPosition.Origin)}, {HardState}";
}

/// <summary>The smallest unit of a write that a crash may separate from the others. See <see cref="ILogStorage.Write"/>.</summary>
internal sealed record LogPart(HardState? HardState = null, long? TruncateFrom = null, Entry? Entry = null, long? DropBefore = null)
{
    public LogState After(LogState state)
    {
        var entries = new List<Entry>(state.Entries);
        if (TruncateFrom is { } from) entries.RemoveAll(entry => entry.Index >= from);
        if (Entry is { } added) entries.Add(added);
        if (DropBefore is { } index) entries.RemoveAll(entry => entry.Index < index);
        return new LogState(HardState ?? state.HardState, entries);
    }

    public void AddTo(PersistBatch batch)
    {
        if (HardState is not null) batch.HardState = HardState;
        if (TruncateFrom is { } from) batch.Truncate(from);
        if (Entry is { } added) batch.Add(added);
    }
}

/// <summary>
/// Tracks the only states that a crash may leave: the last synced state, and each later requested state, in order.
/// </summary>
internal sealed class LogModel
{
    private readonly List<LogState> _states;
    private readonly List<LogPart> _parts = [];

    public LogModel(LogState synced) => _states = [synced];

    public IReadOnlyList<LogState> States => _states;

    public LogState Current => _states[^1];

    /// <summary>Records a write. Call it before writing to the storage, because a crash may occur during that write.</summary>
    public void Write(PersistBatch batch)
    {
        if (batch.HardState is { } hardState) Add(new LogPart(HardState: hardState));
        long? truncateFrom = batch.TruncateFrom;
        foreach (Entry entry in batch.Entries)
        {
            Add(new LogPart(TruncateFrom: truncateFrom, Entry: entry));
            truncateFrom = null;
        }
        if (truncateFrom is not null) Add(new LogPart(TruncateFrom: truncateFrom));
    }

    public void DropBefore(long index) => Add(new LogPart(DropBefore: index));

    /// <summary>Discards the states of a rejected batch, which has no effect.</summary>
    public void TakeBack(int states)
    {
        _states.RemoveRange(states, _states.Count - states);
        _parts.RemoveRange(states - 1, _parts.Count - states + 1);
    }

    /// <summary>Records a sync. Call it after the storage's sync has returned.</summary>
    public void Synced()
    {
        _states.RemoveRange(0, _states.Count - 1);
        _parts.Clear();
    }

    /// <summary>Returns the index of the allowed state that was found, and fails the test if there is none.</summary>
    public int Find(LogState found)
    {
        for (int i = 0; i < _states.Count; i++)
        {
            if (_states[i].IsSameAs(found)) return i;
        }
        Assert.Fail($"Found {found}; allowed: {string.Join(" | ", _states)}.");
        return -1;
    }

    /// <summary>Returns the part that was written after a state and then lost, or null if there is none.</summary>
    public LogPart? PartAfter(int state) => state < _parts.Count ? _parts[state] : null;

    private void Add(LogPart part)
    {
        _parts.Add(part);
        _states.Add(part.After(Current));
    }
}
