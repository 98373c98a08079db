using DEngine.Core.Persistence;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Wal;

/// <summary>
/// A marker that records that the device failed while acknowledged entries were not synced. The operating system may drop those entries although the machine
/// keeps running, and the boot ID does not reveal that (D6). The marker is a file's name and not its content, because content that could not be written may be
/// dropped, whereas names stay in memory until they are written.
/// </summary>
/// <param name="disk">The log's disk.</param>
/// <param name="machine">Holds the marker until the disk has it, or null if there is no such place.</param>
internal sealed class UnsyncedLossMarker(IDisk disk, IMachineNote? machine)
{
    public const string Name = "wal-unsynced-lost";

    public bool Exists => disk.Exists(Name) || machine is { IsThere: true };

    public void Write()
    {
        // Do this first, because the disk may hang, and the process may be killed in the meantime.
        machine?.Write();
        try
        {
            // Recreate the file even if it exists, because an earlier process may have failed to sync it.
            disk.Delete(Name);
            disk.Create(Name).Dispose();
            disk.SyncDirectory();
            machine?.Remove();
        }
        catch (IOException)
        {
            // The machine still has the marker, if it has a place for one.
        }
    }

    /// <summary>Removes the marker, once the log itself records the same information.</summary>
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
            // The next startup will recover again.
        }
    }
}
