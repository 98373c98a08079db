using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// Provides operations that .NET lacks: a sync that reports its failure, a sync of a directory, a sync of a file's data without its timestamps, and a way to
/// have a file read from the device again.
/// </summary>
internal static partial class UnixSync
{
    private const int Interrupted = 4; // EINTR, the same number on Linux and macOS
    private const int IoError = 5, NoSpace = 28; // EIO, ENOSPC
    private const uint WriteAndWait = 7; // SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER
    private const int WriteBackBytes = 256 << 10;
    private const int AdviceDontNeed = 4; // POSIX_FADV_DONTNEED on every Linux that .NET supports except s390x, where 4 is a different hint
    private const int FullSyncMacOs = 51; // F_FULLFSYNC
    private const int InvalidMacOs = 22; // EINVAL
    private const int NoSuchControlMacOs = 25; // ENOTTY
    private const int NotSupportedMacOs = 45; // ENOTSUP

    /// <summary>Makes the names in a directory durable. Windows keeps names in a journal of its own and has no such call.</summary>
    public static void Directory(string path)
    {
        if (OperatingSystem.IsWindows()) return;
        using SafeFileHandle directory = UnixLock.OpenToRead(path, out _);
        if (directory.IsInvalid) throw Failed("open", path);
        DataAndMetadata(directory, path);
    }

    /// <summary>Makes a file's bytes and length durable. On Linux it skips the modification time, which would cost a journal commit every time.</summary>
    public static void Data(SafeFileHandle file, string path)
    {
        if (!OperatingSystem.IsLinux()) DataAndMetadata(file, path);
        else if (!Succeeds(FDataSync, file)) throw Failed("fdatasync", path);
    }

    /// <summary>
    /// Writes a file's changed pages to the device in small pieces, so that a later sync has little left to do. A sync of many megabytes would make the log's
    /// syncs on the same device wait for all of them. This makes nothing durable, and does nothing where the system does not support it.
    /// </summary>
    /// <exception cref="IOException">The pages may be lost. A later sync need not report that again.</exception>
    [SupportedOSPlatform("linux")]
    public static void WriteBack(SafeFileHandle file, string path)
    {
        for (long offset = 0, end = RandomAccess.GetLength(file); offset < end; offset += WriteBackBytes)
        {
            if (SyncRange(file, offset, WriteBackBytes, WriteAndWait) == 0) continue;
            if (Marshal.GetLastPInvokeError() is IoError or NoSpace) throw Failed("sync_file_range", path);
            return;
        }
    }

    /// <summary>
    /// Calls posix_fadvise(POSIX_FADV_DONTNEED), which evicts the file's clean pages from memory. It is only advice, so its result is ignored.
    /// </summary>
    [SupportedOSPlatform("linux")]
    public static void DropCache(SafeFileHandle file) =>
        _ = Environment.Is64BitProcess || RuntimeInformation.RuntimeIdentifier.Contains("musl", StringComparison.Ordinal)
        ? Advise(file, 0, 0, AdviceDontNeed)
        : AdviseLong(file, 0, 0, AdviceDontNeed);

    private static void DataAndMetadata(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsMacOS())
        {
            // On macOS, fsync does not flush the drive's cache. It is used only on a file system without the full sync, and never after a failed full sync
            // (BUGS D12).
            if (Succeeds(static handle => Control(handle, FullSyncMacOs), file)) return;
            if (Marshal.GetLastPInvokeError() is not (InvalidMacOs or NoSuchControlMacOs or NotSupportedMacOs)) throw Failed("F_FULLFSYNC", path);
        }

        if (!Succeeds(FSync, file)) throw Failed("fsync", path);
    }

    private static bool Succeeds(Func<SafeFileHandle, int> sync, SafeFileHandle file)
    {
        while (sync(file) == -1)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted) return false;
        }

        return true;
    }

    private static IOException Failed(string call, string path)
    {
        int error = Marshal.GetLastPInvokeError();
        return new IOException($"{call} of {path} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle file);

    /// <summary>Calls fcntl. Use it only for commands without an argument, because Apple's processors pass variadic arguments differently.</summary>
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    /// <summary>The variant for 32-bit glibc, where <see cref="Advise"/> takes 32-bit offsets.</summary>
    [LibraryImport("libc", EntryPoint = "posix_fadvise64")]
    private static partial int AdviseLong(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    private static partial int SyncRange(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);
}
