namespace ReplicatedSqlite;

/// <summary>The directory of a node's databases. Nothing in it is needed after a stop.</summary>
internal sealed record ScratchFolder(string Path);

/// <summary>
/// Names the files of one instance of the state machine. Other instances may use the same folder, as for the check of an archive, so each holds a lock, and
/// deletes only the files of those that have ended.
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

    /// <summary>Any thread.</summary>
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
