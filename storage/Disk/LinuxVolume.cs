using System.Runtime.InteropServices;

namespace DEngine.Storage.Disk;

/// <summary>
/// Reads the free space of a volume as Linux counts it. .NET multiplies the free blocks by the preferred transfer size, which on some file systems is far
/// larger than a block, and reports a volume without a limit as full.
/// </summary>
internal static partial class LinuxVolume
{
    // Positions in struct statvfs, which begins with eight 64-bit numbers in every 64-bit process.
    private const int BlockBytesAt = 1, BlocksAt = 2, AvailableBlocksAt = 4, NumbersMax = 32;

    /// <returns>
    /// The free bytes, <see cref="long.MaxValue"/> if the volume has no limit, or null if the call is not available on this system or has failed.
    /// </returns>
    public static long? FreeBytes(string directory)
    {
        Span<ulong> facts = stackalloc ulong[NumbersMax];
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || StatVfs(directory, facts) != 0) return null;
        return facts[BlocksAt] == 0 ? long.MaxValue : long.CreateSaturating((UInt128)facts[AvailableBlocksAt] * facts[BlockBytesAt]);
    }

    [LibraryImport("libc", EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatVfs(string path, Span<ulong> facts);
}
