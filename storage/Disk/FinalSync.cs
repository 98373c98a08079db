using DEngine.Core.Persistence;

namespace DEngine.Storage.Disk;

/// <summary>
/// Syncs that are final when they fail (D6), "full" included: space that was promised at the write is denied at the sync, which leaves unknown what there is.
/// </summary>
internal static class FinalSync
{
    /// <summary>Makes a file's bytes durable.</summary>
    /// <param name="file">The file.</param>
    /// <param name="what">What it is, for the message: "The log".</param>
    /// <exception cref="IOException">They may be gone.</exception>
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
