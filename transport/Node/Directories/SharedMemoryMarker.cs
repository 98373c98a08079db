using DEngine.Protocol.Identity;
using DEngine.Storage.Wal;

namespace DEngine.Engine;

/// <summary>
/// A marker file which tells the next startup that the log's disk has failed, so that acknowledged entries may be lost. It is in a memory-backed
/// file system, so it exists only until the machine shuts down or restarts. Linux has such a file system. On other systems, every process is
/// treated as a new boot of the machine (<see cref="MachineBoot"/>), so no marker is needed.
/// </summary>
/// <param name="memory">The memory-backed directory.</param>
/// <param name="owner">The identity of the data directory to which the marker refers.</param>
internal sealed class SharedMemoryMarker(string memory, NodeIdentity owner) : IMachineNote
{
    /// <summary>The memory-backed directory on Linux.</summary>
    public const string Memory = "/dev/shm";

    private readonly string _path = Path.Combine(memory, $"dengine-unsynced-lost-{owner.Value:x16}");

    public bool IsThere => File.Exists(_path);

    public void Write() => Try(path => new FileStream(path, FileMode.CreateNew).Dispose());

    public void Remove() => Try(File.Delete);

    private void Try(Action<string> change)
    {
        try
        {
            change(_path);
        }
        catch (Exception rejected) when (rejected is IOException or UnauthorizedAccessException)
        {
            // The directory is not available, or the marker already exists.
        }
    }
}
