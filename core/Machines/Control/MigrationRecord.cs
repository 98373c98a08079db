namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// Keeps a database's migration from running again after it was skipped. Every instance of an application sends its pending migration, and does so again at
/// each startup. Migrations are identified by <see cref="Durable.DatabaseCommand.HashOfMigration"/>. It is replicated state from feature level 0.9.
/// </summary>
internal sealed class MigrationRecord
{
    private const int RecentMax = 256;

    /// <summary>The migrations that a majority is not known to have passed, in log order.</summary>
    private readonly List<(long Index, ulong Hash)> _recent = [];
    private ulong _skippedHash;

    /// <summary>The entry of the migration that may not run again, or 0 if there is none.</summary>
    public long SkippedIndex { get; private set; }

    public bool IsBlank => _recent.Count == 0 && SkippedIndex == 0;

    public static MigrationRecord Read(BinaryReader reader)
    {
        var read = new MigrationRecord { SkippedIndex = reader.ReadInt64(), _skippedHash = reader.ReadUInt64() };
        read._recent.AddRange(reader.ReadList(() => (reader.ReadInt64(), reader.ReadUInt64())));
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(SkippedIndex);
        writer.Write(_skippedHash);
        writer.WriteList(_recent, migration =>
        {
            writer.Write(migration.Index);
            writer.Write(migration.Hash);
        });
    }

    public bool Bars(ulong hash) => SkippedIndex > 0 && hash == _skippedHash;

    /// <param name="index">The migration's entry.</param>
    /// <param name="hash">The migration's hash.</param>
    /// <param name="agreedIndex">The index before which no command can be skipped.</param>
    public void Add(long index, ulong hash, long agreedIndex)
    {
        _recent.RemoveAll(migration => migration.Index < agreedIndex);
        if (_recent.Count < RecentMax) _recent.Add((index, hash));
    }

    /// <summary>Bars the migration at an entry, if there is one.</summary>
    /// <returns>The later entries with the same migration, which must be skipped too.</returns>
    public long[] OnSkipped(long index)
    {
        if (_recent.FindIndex(migration => migration.Index == index) is not (>= 0 and var position)) return [];
        (SkippedIndex, _skippedHash) = _recent[position];
        return [.. _recent.Skip(position + 1).Where(migration => migration.Hash == _skippedHash).Select(static migration => migration.Index)];
    }

    public void Allow() => (SkippedIndex, _skippedHash) = (0, 0);
}
