using DEngine.Simulation.Oracle;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>An operator's intact copies of the files that one data directory has lost.</summary>
/// <param name="before">The directory before the first loss.</param>
internal sealed class LostFiles(DirectoryTruth before)
{
    private readonly SortedDictionary<string, byte[]> _files = new(StringComparer.Ordinal);

    public DirectoryTruth Before => before;

    /// <summary>Whether a startup has got past the loss. The log has then changed, so that only snapshots and pages still belong to the directory.</summary>
    public bool HasLogChanged { get; private set; }

    public bool IsEmpty => _files.Count == 0;

    /// <summary>Copies a file that is about to be lost or truncated.</summary>
    public void Keep(SimulatedDisk disk, string name)
    {
        byte[] bytes = disk.Peek(name);
        foreach ((long at, byte bits) in disk.FlipsOf(name).Where(flip => flip.Key < bytes.Length)) bytes[at] ^= bits;
        _files.TryAdd(name, bytes);
    }

    public void OnLogChanged()
    {
        HasLogChanged = true;
        foreach (string name in _files.Keys.Where(name => !CheckpointFile.IsSnapshot(name) && !CheckpointFile.IsPage(name)).ToArray()) _files.Remove(name);
    }

    /// <summary>Writes the copies to a disk, in place of any files that have their names.</summary>
    public void PutBack(SimulatedDisk disk)
    {
        (IDiskFaults? faults, long capacity) = (disk.Faults, disk.CapacityBytes);
        (disk.Faults, disk.CapacityBytes) = (null, long.MaxValue);
        foreach ((string name, byte[] bytes) in _files)
        {
            disk.Delete(name);
            using IDiskFile file = disk.Create(name);
            file.Write(0, bytes);
            file.Sync();
        }

        disk.SyncDirectory();
        (disk.Faults, disk.CapacityBytes) = (faults, capacity);
    }
}
