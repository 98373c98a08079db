namespace ReplicatedSqlite;

/// <summary>The directory for a node's scratch databases. Its contents are not needed after the node stops.</summary>
internal sealed record ScratchFolder(string Path);

/// <summary>
/// Generates the file names for one instance of the state machine. Other instances may share the folder, for example to verify an archive, so each instance
/// holds a lock file, and deletes only the files of instances that have exited.
/// </summary>
internal sealed class ScratchFiles : IDisposable
{
    private readonly string _stem;
    private readonly FileStream _lock;
    private int _count;

    public ScratchFiles(ScratchFolder folder)
    {
        string directory = Directory.CreateDirectory(folder.Path).FullName;
        foreach (string other in Directory.GetFiles(directory, "scratch-*.lock")) DeleteIfEnded(directory, other);
        _stem = Path.Combine(directory, $"scratch-{Guid.NewGuid():N}");
        _lock = Lock($"{_stem}.lock", FileMode.CreateNew);
    }

    /// <summary>Returns the path for a new database file. Can be called from any thread.</summary>
    public string NextPath() => $"{_stem}-{Interlocked.Increment(ref _count)}.db";

    public void Dispose() => _lock.Dispose();

    private static FileStream Lock(string path, FileMode mode) => new(path, mode, FileAccess.ReadWrite, FileShare.None);

    private static void DeleteIfEnded(string directory, string lockPath)
    {
        try
        {
            Lock(lockPath, FileMode.Open).Dispose();
        }
        catch (IOException)
        {
            return;
        }

        foreach (string file in Directory.GetFiles(directory, $"{Path.GetFileNameWithoutExtension(lockPath)}-*")) File.Delete(file);
        File.Delete(lockPath);
    }
}
