using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>A command's temporary files. The name is always the same, so the next run removes what a killed one has left; the caller holds a lock against a second run.</summary>
internal sealed class ScratchFolder : IDisposable
{
    private const string Suffix = ".dengine-scratch";

    /// <param name="beside">The folder gets this path, with a suffix.</param>
    public ScratchFolder(string beside)
    {
        Delete(beside);
        Path = beside + Suffix;
        RealDisk.MakeDirectory(Path);
    }

    public string Path { get; }

    public static void Delete(string beside)
    {
        if (Directory.Exists(beside + Suffix)) Directory.Delete(beside + Suffix, recursive: true);
    }

    public void Dispose() => Cleanup.Try(() => Directory.Delete(Path, recursive: true));
}
