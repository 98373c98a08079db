using DEngine.Protocol.Identity;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

public sealed partial class WriteAheadLog
{
    /// <summary>Determines whether a disk contains any write-ahead log file: a segment or the copy of the term and vote, even under a temporary name.</summary>
    public static bool IsIn(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        return disk.List().Any(name => SegmentName.TryParse(name, out _) || SegmentName.TryParseTemporary(name, out _) || HardStateFile.IsNameOf(name));
    }

    /// <summary>Reads, from the log on a disk, the unique ID of the data directory that the log belongs to.</summary>
    /// <returns>The identity, or the default value if there is no log or its files do not record an identity.</returns>
    public static NodeIdentity OwnerOf(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        foreach ((_, NodeIdentity owner) in new SegmentFiles(disk, new WriteAheadLogOptions()).Owners())
        {
            if (!owner.IsNone) return owner;
        }

        using var copy = new HardStateFile(disk);
        copy.Read();
        return copy.Owner;
    }
}
