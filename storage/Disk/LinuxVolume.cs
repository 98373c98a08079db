using System.Runtime.InteropServices;

namespace DEngine.Storage.Disk;

/// <summary>
/// The free space of a volume as Linux counts it. .NET multiplies the free blocks by the preferred size of a transfer, which on some file systems is far above
/// that of a block, and takes a volume without a limit for a full one.
/// </summary>
internal static partial class LinuxVolume
{
    // Positions in struct statvfs, which begins with eight numbers of 64 bits in every process of 64 bits.
    private const int BlockBytesAt = 1, BlocksAt = 2, AvailableBlocksAt = 4, NumbersMax = 32;

    /// <returns>Null: this system cannot be asked so, or the call has failed. <see cref="long.MaxValue"/>: the volume has no limit.</returns>
    public static long? FreeBytes(string directory)
    {
        Span<ulong> facts = stackalloc ulong[NumbersMax];
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || StatVfs(directory, facts) != 0) return null;
        return facts[BlocksAt] == 0 ? long.MaxValue : long.CreateSaturating((UInt128)facts[AvailableBlocksAt] * facts[BlockBytesAt]);
    }

    [LibraryImport("libc", EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatVfs(string path, Span<ulong> facts);
}
