using DEngine.Core.Persistence;

namespace DEngine.Storage.Disk;

/// <summary>
/// Performs syncs whose failure is final (D6), even if the error is a full disk. In that case, space that was promised at the write was denied at the sync, so
/// the file's contents are unknown.
/// </summary>
internal static class FinalSync
{
    /// <summary>Makes a file's bytes durable.</summary>
    /// <param name="file">The file.</param>
    /// <param name="what">The name of the file in the error message, such as "The log".</param>
    /// <exception cref="IOException">The written bytes may be lost.</exception>
    public static void Of(IDiskFile file, string what)
    {
        try
        {
            file.Sync();
        }
        catch (DiskFullException error)
        {
            throw new IOException($"{what} could not be flushed to disk (fsync): the disk is full.", error);
        }
    }
}
