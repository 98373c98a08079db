namespace DEngine.Sqlite;

/// <summary>The directory of one database: either one that the engine owns, or a temporary one for a tool or a test.</summary>
internal sealed class DatabaseDirectory(string path, bool isScratch = false)
{
    private int _users = 1;

    public string Path => path;

    public string DatabasePath { get; } = System.IO.Path.Combine(path, "database.db");

    public string WalPath => DatabasePath + "-wal";

    public bool IsScratch => isScratch;

    /// <param name="within">The parent directory, or null for the system's temporary directory.</param>
    public static DatabaseDirectory CreateScratch(string? within) => new(
        (within is null ? Directory.CreateTempSubdirectory("dengine-sqlite-") : new DirectoryInfo(within).CreateSubdirectory($"{Guid.NewGuid()}")).FullName,
        isScratch: true);

    public void AddUser() => Interlocked.Increment(ref _users);

    /// <summary>Deletes a temporary directory when its last user has closed the files. The creator is the first user.</summary>
    public void RemoveUser()
    {
        if (Interlocked.Decrement(ref _users) != 0 || !isScratch) return;
        try
        {
            Directory.Delete(path, recursive: true);
        }
        catch (IOException)
        {
            // A leftover temporary directory is harmless.
        }
    }
}
