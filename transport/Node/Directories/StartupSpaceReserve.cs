using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>
/// A file that reserves disk space for the next startup on a copy-on-write volume. Startup overwrites the identity file and the end of the log in place, which
/// needs no free space on other volumes, but needs new blocks on these. The file is deleted when a startup finds the volume full, and recreated by a startup
/// that finds enough free space.
/// </summary>
internal static class StartupSpaceReserve
{
    private const string Name = "start-reserve";
    private const int Bytes = 8 << 20;

    public static void Adjust(RealDisk disk) => Cleanup.Try(() =>
    {
        if (!OperatingSystem.IsLinux()) return;
        long free = disk.FreeBytes;
        if (free < Bytes) Release(disk);
        else if (free > 4L * Bytes && new DriveInfo(disk.DirectoryPath).DriveFormat is "btrfs" or "zfs" or "bcachefs") Fill(disk);
    });

    public static void Release(RealDisk disk)
    {
        if (!disk.Exists(Name)) return;
        disk.Delete(Name);
        disk.SyncDirectory();
    }

    private static void Fill(RealDisk disk)
    {
        using IDiskFile file = disk.Exists(Name) ? disk.Open(Name) : disk.Create(Name);
        if (file.Length == Bytes) return;

        // Random bytes, because these file systems may compress.
        byte[] block = new byte[64 << 10];
        for (int offset = 0; offset < Bytes; offset += block.Length)
        {
            Random.Shared.NextBytes(block);
            file.Write(offset, block);
        }

        file.Sync();
    }
}
