using DEngine.Core.Persistence;
using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>Copies a file of a stopped node, and names it if it cannot be read.</summary>
internal static class NodeFileCopy
{
    /// <exception cref="StorageDamagedException">The system refuses to read the file.</exception>
    public static void Make(string path, string newPath)
    {
        try
        {
            File.Copy(path, newPath);
        }
        catch (IOException failure) when (!RealDisk.IsFull(failure))
        {
            // The system says neither which file has failed, nor whether it was read or written.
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
