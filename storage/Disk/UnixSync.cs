using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// What .NET does not offer: a sync that reports its failure, of a directory too, and of a file's data without its times; and to have a file read from the device.
/// </summary>
internal static partial class UnixSync
{
    private const int Interrupted = 4; // EINTR, the same number on Linux and macOS
    private const int AdviceDontNeed = 4; // POSIX_FADV_DONTNEED on every Linux that .NET runs on but s390x, where it is another piece of advice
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
        Whole(directory, path);
    }

    /// <summary>
    /// Makes a file's bytes durable, and its length. On Linux not the modification time, which would cost a journal commit every time.
    /// </summary>
    public static void Data(SafeFileHandle file, string path)
    {
        if (!OperatingSystem.IsLinux()) Whole(file, path);
        else if (!Succeeds(FDataSync, file)) throw Failed("fdatasync", path);
    }

    /// <summary>posix_fadvise(POSIX_FADV_DONTNEED): pages of the file that are on the device leave memory. Only advice: what it answers says nothing.</summary>
    [SupportedOSPlatform("linux")]
    public static void DropCache(SafeFileHandle file) => _ = Environment.Is64BitProcess || RuntimeInformation.RuntimeIdentifier.Contains("musl", StringComparison.Ordinal)
        ? Advise(file, 0, 0, AdviceDontNeed)
        : AdviseLong(file, 0, 0, AdviceDontNeed);

    private static void Whole(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsMacOS())
        {
            // There fsync leaves the drive's cache unflushed. It is used only on a file system without the full sync, never after a failed one (BUGS D12).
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

    /// <summary>Only for commands without an argument: Apple's processors pass a variadic one in another way.</summary>
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    /// <summary>For glibc with 32 bits, where the other takes short offsets.</summary>
    [LibraryImport("libc", EntryPoint = "posix_fadvise64")]
    private static partial int AdviseLong(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);
}
