using DEngine.Protocol.Identity;
using DEngine.Storage.Wal;

namespace DEngine.Engine;

/// <summary>
/// A file in the memory of the machine, which is there until the machine goes down. Linux has such a place; elsewhere every process is taken for a run of its
/// own (<see cref="MachineRun"/>), and no note is needed.
/// </summary>
/// <param name="memory">The directory.</param>
/// <param name="owner">The data directory that it is about.</param>
internal sealed class MachineNote(string memory, NodeIdentity owner) : IMachineNote
{
    /// <summary>On Linux.</summary>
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
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // There is no such place, or it is there already.
        }
    }
}
