using System.Collections.Immutable;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Identity;

// The example of docs/guides/own-log.md. An immutable record takes the place of a database's tables, and an assignment takes the place of a commit.
sealed record Tables(
    ImmutableList<Entry> Entries, HardState HardState = default, RecoveryReason Recovery = RecoveryReason.None, long DroppedBefore = 0,
    bool IsNew = true, NodeIdentity Directory = default, uint Starts = 0);

sealed class Database
{
    public Tables Committed { get; set; } = new([]);
}

sealed class TableLog(Database database, DirectoryLife life) : ILogStorage
{
    private Tables _tables = database.Committed;

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
    {
        if (!_tables.Directory.IsNone && _tables.Directory != life.Directory)
            throw new ForeignStorageException($"The log belongs to the data directory {_tables.Directory}, not to {life.Directory}.");
        if (_tables.Starts > 0 && _tables.Starts < life.InLog) _tables = _tables with { Recovery = RecoveryReason.Superseded };
        _tables = _tables with { Directory = life.Directory, Starts = life.Incarnation.Starts };
        Sync();

        _tables.Entries.ForEach(onEntry);
        LogPosition last = _tables.Entries.IsEmpty ? LogPosition.Origin : _tables.Entries[^1].Position;
        return new LogRecovery(_tables.HardState, last, _tables.IsNew, TornBytes: 0, _tables.Recovery, DroppedBefore: _tables.DroppedBefore);
    }

    public void Write(PersistBatch batch)
    {
        if (batch.IsEmpty) return;
        ImmutableList<Entry> entries = _tables.Entries;
        long droppedBefore = Math.Max(_tables.DroppedBefore, batch.DropBefore ?? 0);
        if (batch.DropBefore is { } first) entries = entries.RemoveAll(entry => entry.Index < first);
        if (batch.TruncateFrom is { } from) entries = entries.RemoveAll(entry => entry.Index >= from);
        if (batch.RestartsAfter > 0) droppedBefore = batch.RestartsAfter + 1;
        foreach (Entry entry in batch.Entries)
        {
            if (entries.IsEmpty) droppedBefore = entry.Index;
            else if (entry.Index != entries[^1].Index + 1) throw new InvariantViolationException($"Entry {entry.Index} does not follow the last entry.");
            entries = entries.Add(entry);
        }

        _tables = _tables with
        {
            Entries = entries,
            HardState = batch.HardState ?? _tables.HardState,
            Recovery = batch.Recovery ?? _tables.Recovery,
            DroppedBefore = droppedBefore,
            IsNew = false,
        };
    }

    public void Sync() => database.Committed = _tables;

    public void Dispose()
    {
    }
}
