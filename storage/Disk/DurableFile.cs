using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// The only correct way to make a file's bytes durable. Except on Windows, the framework's own calls return normally when the device fails (.NET 10.0).
/// </summary>
internal static class DurableFile
{
    /// <param name="file">The file, which is open for writing.</param>
    /// <param name="path">The path to use in the error message.</param>
    /// <exception cref="IOException">The written bytes may be lost.</exception>
    public static void Sync(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows()) RandomAccess.FlushToDisk(file);
        else UnixSync.Data(file, path);
    }
}
