using DEngine.Core.StateMachine;

namespace DEngine.Sqlite;

/// <summary>A file, and the application's database that it is imported into.</summary>
/// <param name="Source">The file.</param>
/// <param name="Name">The name of the database.</param>
/// <param name="LatestVersion">The version of the database's last migration.</param>
/// <param name="Create">Creates an instance of the database, which the caller disposes of.</param>
internal sealed record ImportTarget(SqliteImportSource Source, string Name, int LatestVersion, Func<ReplicatedDatabase> Create)
{
    /// <summary>Gets the version that the file stands for.</summary>
    public int Version => Source.Version ?? LatestVersion;

    /// <exception cref="ArgumentException">A source does not fit the application's databases.</exception>
    public static List<ImportTarget> Resolve(Dictionary<string, Func<IStateMachine>> machines, IReadOnlyList<SqliteImportSource> sources)
    {
        SortedDictionary<string, int> versions = new(StringComparer.Ordinal);
        foreach ((string name, Func<IStateMachine> create) in machines)
        {
            IStateMachine machine = create();
            using var owned = machine as IDisposable;
            if (machine is ReplicatedDatabase and IVersionedStateMachine database) versions[name] = database.Version;
        }

        if (versions.Count == 0) throw new InvalidOperationException("The host has no SQLite database. Call AddDEngineSqlite.");
        List<ImportTarget> targets = [];
        foreach (SqliteImportSource source in sources)
        {
            string? name = source.Database ?? (versions.Count == 1 ? versions.Keys.First() : null);
            if (name is null || !versions.TryGetValue(name, out int latest))
                throw new ArgumentException($"Set the Database of {source.Path} to one of: {string.Join(", ", versions.Keys)}.", nameof(sources));
            if (source.Version < 1 || source.Version > latest)
                throw new ArgumentException($"The database \"{name}\" has no version {source.Version}. Its versions are 1 to {latest}.", nameof(sources));
            if (targets.Exists(target => target.Name == name))
                throw new ArgumentException($"The database \"{name}\" can import only one file.", nameof(sources));
            targets.Add(new ImportTarget(source, name, latest, () => (ReplicatedDatabase)machines[name]()));
        }

        return targets;
    }
}
