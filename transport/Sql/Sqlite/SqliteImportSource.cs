namespace DEngine;

/// <summary>Describes a SQLite file to import into a <see cref="ReplicatedDatabase"/>. See docs/guides/sqlite-import.md.</summary>
/// <param name="Path">The path of the file. If it has a <c>-wal</c> or <c>-journal</c> file, that must be next to it.</param>
public sealed record SqliteImportSource(string Path)
{
    /// <summary>Gets the name that the database was added with, or null if the application has only one database.</summary>
    public string? Database { get; init; }

    /// <summary>
    /// Gets the version of the last migration that the file already contains. It can be null if the file's schema shows that this is the application's latest
    /// migration. The migrations up to this version never run in the new cluster. Later ones run when you raise the version.
    /// </summary>
    public int? Version { get; init; }
}
