using System.Runtime.InteropServices;

namespace DEngine.Storage.Disk;

/// <summary>Gives a file a second name, which takes no disk space.</summary>
internal static partial class HardLink
{
    /// <returns>False if the file system does not support hard links, or has rejected this one.</returns>
    public static bool TryMake(string path, string newPath) => OperatingSystem.IsWindows() ? LinkOnWindows(newPath, path, 0) != 0 : Link(path, newPath) == 0;

    [LibraryImport("libc", EntryPoint = "link", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string path, string newPath);

    [LibraryImport("kernel32", EntryPoint = "CreateHardLinkW", StringMarshalling = StringMarshalling.Utf16)]
    private static partial int LinkOnWindows(string newPath, string path, nint security);
}
