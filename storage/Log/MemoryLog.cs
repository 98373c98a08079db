using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;

namespace DEngine.Storage;

/// <summary>
/// Stores the Raft log in memory, for tests and for nodes that receive the cluster's data from scratch at every startup. The contents last as long as this
/// object, and calling <see cref="Open"/> again returns them. Nothing survives a process restart.
/// </summary>
public sealed class MemoryLog : ILogStorage
{
    private readonly List<Entry> _entries = [];
    private LogExtent _extent = LogExtent.New;
    private DroppedPrefix _dropped;
    private HardState _hardState;
    private bool _isNew = true;
    private RecoveryReason _recovery;

    /// <inheritdoc/>
    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
    {
        foreach (Entry entry in _entries) onEntry(entry);
        LogPosition last = _entries.Count > 0 ? _entries[^1].Position : LogPosition.Origin;
        return new LogRecovery(_hardState, last, _isNew, TornBytes: 0, _recovery, DroppedBefore: _dropped.Before);
    }

    /// <inheritdoc/>
    /// <exception cref="InvariantViolationException">The entries are not contiguous with the existing log.</exception>
    public void Write(PersistBatch batch)
    {
        if (batch.IsEmpty) return;
        _isNew = false;
        if (batch.DropBefore is { } index) DropBefore(index);
        if (batch.HardState is { } hardState) _hardState = hardState;
        if (batch.Recovery is { } reason) _recovery = reason;
        if (batch.TruncateFrom is { } from)
        {
            _extent.Truncate(from);
            _dropped.Cut(batch.RestartsAfter);
            int kept = _entries.Count == 0 ? 0 : (int)Math.Clamp(from - _entries[0].Index, 0, _entries.Count);
            _entries.RemoveRange(kept, _entries.Count - kept);
        }
        foreach (ref readonly Entry entry in batch.Entries)
        {
            if (entry.Index != _extent.Last + 1)
            {
                _extent.Restart(entry.Index);
                _dropped.Restart(entry.Index);
            }
            else
            {
                _extent.Append(entry.Index);
                _dropped.Append(entry.Index);
            }
            _entries.Add(entry);
        }
    }

    /// <summary>Does nothing, because the log exists only in memory.</summary>
    public void Sync()
    {
    }

    /// <summary>Discards the entries before <paramref name="index"/>, which a snapshot must cover.</summary>
    public void DropBefore(long index)
    {
        _dropped.Drop(index);
        if (index <= _extent.First) return;
        _extent.Drop(index);
        if (_entries.Count > 0) _entries.RemoveRange(0, (int)Math.Clamp(index - _entries[0].Index, 0, _entries.Count));
    }

    /// <summary>Does nothing. The contents remain available, and the log can be opened again.</summary>
    public void Dispose()
    {
    }
}
