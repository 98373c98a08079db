using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace DEngine.Storage.Disk;

/// <summary>
/// Queries Windows about the volume of a directory. The framework supports only drive letters, and neither shares nor volumes that are mounted in a folder.
/// </summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsVolume
{
    /// <summary>Returns the number of bytes that the user of the process may still write to the directory's volume.</summary>
    public static long FreeBytes(string directory)
    {
        // The name of a share must end with a separator.
        string name = Path.EndsInDirectorySeparator(directory) ? directory : directory + Path.DirectorySeparatorChar;
        if (GetDiskFreeSpace(name, out long available, out _, out _) != 0) return available;
        int error = Marshal.GetLastPInvokeError();
        throw new IOException($"The free space of {directory} cannot be read: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpace(string directory, out long availableBytes, out long totalBytes, out long freeBytes);
}
