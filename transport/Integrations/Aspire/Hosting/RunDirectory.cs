namespace DEngine.Aspire;

/// <summary>
/// A temporary directory for the data of one run. An app host that is killed, or stopped during startup, leaves it behind, so each run also deletes the
/// directories of runs that have ended.
/// </summary>
internal sealed class RunDirectory : IDisposable
{
    private const string Prefix = "dengine-aspire-", OwnerFile = "owner";

    /// <summary>The owner file, which the operating system keeps locked for as long as this process runs.</summary>
    private readonly FileStream _owner;

    public RunDirectory()
    {
        foreach (string other in Directory.EnumerateDirectories(System.IO.Path.GetTempPath(), $"{Prefix}*")) DeleteUnlessOwned(other);
        Path = Directory.CreateTempSubdirectory(Prefix).FullName;
        _owner = OpenOwner(Path, FileMode.CreateNew);
    }

    public string Path { get; }

    public void Dispose()
    {
        _owner.Dispose();
        DeleteUnlessOwned(Path);
    }

    private static FileStream OpenOwner(string directory, FileMode mode) =>
        new(System.IO.Path.Combine(directory, OwnerFile), mode, FileAccess.ReadWrite, FileShare.None);

    private static void DeleteUnlessOwned(string directory)
    {
        try
        {
            OpenOwner(directory, FileMode.Open).Dispose();
            Directory.Delete(directory, recursive: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The directory belongs to another app host, or a node that is still stopping has a file open.
        }
    }
}
