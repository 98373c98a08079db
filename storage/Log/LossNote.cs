using DEngine.Core.Persistence;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Wal;

/// <summary>
/// Says that the device has failed while acknowledged entries were not synced. The operating system may drop them although the machine runs on, and the boot
/// id does not tell (D6). It is a file's name and not content: what could not be written of a file may be dropped, but names stay in memory until they are.
/// </summary>
/// <param name="disk">The log's.</param>
/// <param name="machine">Has the note until the disk has it; null: there is no such place.</param>
internal sealed class LossNote(IDisk disk, IMachineNote? machine)
{
    public const string Name = "wal-unsynced-lost";

    public bool IsThere => disk.Exists(Name) || machine is { IsThere: true };

    public void Write()
    {
        // First: the disk may hang, and the process be killed meanwhile.
        machine?.Write();
        try
        {
            // Also if it is there: an earlier process may have failed to sync it.
            disk.Delete(Name);
            disk.Create(Name).Dispose();
            disk.SyncDirectory();
            machine?.Remove();
        }
        catch (IOException)
        {
            // The machine has the note, if there is such a place.
        }
    }

    /// <summary>The log itself says by now what the note said.</summary>
    public void Remove()
    {
        machine?.Remove();
        if (!disk.Exists(Name)) return;
        try
        {
            disk.Delete(Name);
            disk.SyncDirectory();
        }
        catch (DiskFullException)
        {
            // The next start recovers once more.
        }
    }
}
