using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>The one way to make a file's bytes durable. Outside Windows the framework's own calls return normally when the device fails (.NET 10.0).</summary>
internal static class DurableFile
{
    /// <param name="file">Open for writing.</param>
    /// <param name="path">For the message.</param>
    /// <exception cref="IOException">The bytes may be gone.</exception>
    public static void Sync(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows()) RandomAccess.FlushToDisk(file);
        else UnixSync.Data(file, path);
    }
}
