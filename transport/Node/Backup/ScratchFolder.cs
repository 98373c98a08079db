using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>
/// A folder for a command's temporary files. Its name is always the same, so the next run removes what a killed run left behind. The caller must hold a lock
/// that prevents concurrent runs.
/// </summary>
internal sealed class ScratchFolder : IDisposable
{
    private const string Suffix = ".dengine-scratch";

    /// <param name="siblingPath">The path to which a suffix is appended to form the folder's path.</param>
    public ScratchFolder(string siblingPath)
    {
        Delete(siblingPath);
        Path = siblingPath + Suffix;
        RealDisk.MakeDirectory(Path);
    }

    public string Path { get; }

    public static void Delete(string siblingPath)
    {
        if (Directory.Exists(siblingPath + Suffix)) Directory.Delete(siblingPath + Suffix, recursive: true);
    }

    public void Dispose() => Cleanup.Try(() => Directory.Delete(Path, recursive: true));
}
