namespace DEngine.Sqlite;

/// <summary>
/// The migrations of a database. A failed migration is corrected by a later version that replaces it, so that a node that replays an older entry still runs
/// the code that the other nodes ran.
/// </summary>
internal sealed class MigrationList
{
    /// <summary>The position is the version at which the code runs: its own, or that of the migration that it replaces.</summary>
    private readonly List<(int Position, Action<DatabaseWriter, DatabaseContext> Run)> _migrations = [];

    public int Version => _migrations.Count;

    public void Add(int version, Action<DatabaseWriter, DatabaseContext> migrate, int? replaces)
    {
        if (version != Version + 1)
            throw new ArgumentOutOfRangeException(
                nameof(version), version, $"The next migration must have version {Version + 1}. Add the migrations in order.");
        if (replaces < 1 || replaces >= version)
            throw new ArgumentOutOfRangeException(nameof(replaces), replaces, $"Migration {version} can replace only an earlier migration.");
        _migrations.Add((replaces is { } replaced ? _migrations[replaced - 1].Position : version, migrate));
    }

    /// <summary>Returns the code that leads to a version while the cluster uses <paramref name="clusterVersion"/>, or null if there is none.</summary>
    public Action<DatabaseWriter, DatabaseContext>? Find(int version, int clusterVersion) =>
        _migrations[..clusterVersion].FindLast(migration => migration.Position == version).Run;
}
