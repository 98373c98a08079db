using DEngine.Core.Persistence;
using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>Copies a file of a stopped node. If the file cannot be read, the error names it.</summary>
internal static class NodeFileCopy
{
    /// <exception cref="StorageDamagedException">The operating system cannot read the file.</exception>
    public static void Make(string path, string newPath)
    {
        try
        {
            File.Copy(path, newPath);
        }
        catch (IOException failure) when (!RealDisk.IsFull(failure))
        {
            // The error says neither which file failed, nor whether reading or writing failed.
            ReadThrough(path);
            throw;
        }
    }

    private static void ReadThrough(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            file.CopyTo(Stream.Null);
        }
        catch (IOException error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(Path.GetFileName(path), error);
        }
    }
}
