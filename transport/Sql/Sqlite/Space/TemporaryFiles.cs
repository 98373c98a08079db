namespace DEngine.Sqlite;

/// <summary>
/// Decides where one connection keeps SQLite's temporary files, and how far they may grow. They hold sorts, intermediate results, and the pages that a
/// rollback to a savepoint would restore. They belong next to the database, because a container's temporary directory is often tiny or read-only.
/// </summary>
/// <param name="databasePath">The path of the connection's database.</param>
/// <param name="hasSpace">Returns whether the files may grow further on the database's volume. It is called while a statement runs.</param>
internal sealed class TemporaryFiles(string databasePath, Func<bool> hasSpace)
{
    private readonly string _directory = Path.GetDirectoryName(Path.GetFullPath(databasePath))!;

    /// <summary>Gets or sets whether the last file was created next to the database, and not in <see cref="Volumes.TemporaryDirectory"/>.</summary>
    public bool IsOnDataVolume { get; set; }

    /// <summary>Returns files that may use all of the free space, because no reserve may keep stored data from opening.</summary>
    public static TemporaryFiles WithoutReserve(string databasePath) => new(databasePath, static () => true);

    public bool HasSpace() => hasSpace();

    /// <summary>
    /// Returns the path for a new file, or null to leave the choice to SQLite. On a nearly full disk, deletions and queries are more likely to fit if their
    /// files are on another volume.
    /// </summary>
    public string? ChoosePath() => Volumes.FreeBytes(_directory) < SpaceGuard.LowBytes && Volumes.TemporaryFreeBytes >= SpaceGuard.LowBytes ? null
        : Path.Combine(_directory, $"temporary-{Guid.NewGuid():N}");
}
