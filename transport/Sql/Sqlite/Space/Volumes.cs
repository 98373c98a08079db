using System.Globalization;
using DEngine.Storage.Disk;

namespace DEngine.Sqlite;

/// <summary>Locates and measures the storage that SQLite uses.</summary>
internal static class Volumes
{
    /// <summary>Gets the directory of the temporary files that are not on the data volume. See <see cref="TemporaryFiles"/>.</summary>
    public static string TemporaryDirectory => FindTemporaryDirectory() ?? Environment.CurrentDirectory;

    /// <summary>Gets the free space in the system's temporary directory, which is 0 if that is not writable.</summary>
    public static long TemporaryFreeBytes => FindTemporaryDirectory() is { } directory ? FreeBytes(directory) : 0;

    /// <summary>Returns the free space of a directory's volume, or a very large number if it cannot be measured.</summary>
    public static long FreeBytes(string directory)
    {
        const long Unlimited = 1L << 60;
        try
        {
            return Math.Min(RealDisk.FreeBytesIn(directory), Unlimited);
        }
        catch (IOException)
        {
            return Unlimited;
        }
    }

    public static long FileBytes(string path) => new FileInfo(path) is { Exists: true } file ? file.Length : 0;

    public static string Format(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{(Math.Max(bytes, 0) + (1 << 19)) >> 20} MiB");

    /// <summary>Follows SQLite's own order of preference.</summary>
    private static string? FindTemporaryDirectory() => Array.Find<string?>(
        OperatingSystem.IsWindows() ? [Path.GetTempPath()]
            : [Environment.GetEnvironmentVariable("SQLITE_TMPDIR"), Environment.GetEnvironmentVariable("TMPDIR"), "/var/tmp", "/usr/tmp", "/tmp"],
        IsWritable);

    private static bool IsWritable(string? directory)
    {
        if (!Directory.Exists(directory)) return false;
        try
        {
            File.Create(Path.Combine(directory, Path.GetRandomFileName()), bufferSize: 0, FileOptions.DeleteOnClose).Dispose();
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure is IOException io && RealDisk.IsFull(io);
        }
    }
}
