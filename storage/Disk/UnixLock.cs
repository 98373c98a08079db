using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>Calls flock directly, because .NET does not always do so.</summary>
internal static partial class UnixLock
{
    private const int Shared = 1; // LOCK_SH, the same number on Linux and macOS, like the next three
    private const int Exclusive = 2; // LOCK_EX
    private const int NonBlocking = 4; // LOCK_NB
    private const int Unlock = 8; // LOCK_UN
    private const int Interrupted = 4; // EINTR
    private const int Missing = 2; // ENOENT
    private const int NotDirectory = 20; // ENOTDIR
    private const int WouldBlockLinux = 11; // EWOULDBLOCK
    private const int WouldBlockMacOs = 35;
    private const int CloseOnExecLinux = 0x80000; // O_CLOEXEC: a program that this process starts must not keep a lock
    private const int CloseOnExecMacOs = 0x1000000;

    /// <summary>Tries to lock an open file without waiting. The lock is released by <see cref="Close"/>, or when the process exits.</summary>
    public static LockResult TryTake(SafeFileHandle file, bool isShared)
    {
        while (FLock(file, (isShared ? Shared : Exclusive) | NonBlocking) != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error == Interrupted) continue;
            return error == (OperatingSystem.IsMacOS() ? WouldBlockMacOs : WouldBlockLinux) ? LockResult.Held : LockResult.Rejected;
        }

        return LockResult.Taken;
    }

    /// <summary>
    /// Releases a file's lock, and closes the file. Closing alone is not enough, because a child process that another thread is starting has a copy of the
    /// descriptor until it calls exec, and the lock lasts as long as any copy.
    /// </summary>
    public static void Close(SafeFileHandle? file)
    {
        if (file is { IsClosed: false } && !OperatingSystem.IsWindows()) _ = FLock(file, Unlock);
        file?.Dispose();
    }

    /// <summary>Returns the system's error message for the last call that failed.</summary>
    public static string LastError() => Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());

    /// <summary>Opens a file without taking the lock that .NET would take. The handle is invalid if the file cannot be opened.</summary>
    public static SafeFileHandle OpenToRead(string path, out bool isMissing)
    {
        int descriptor = Open(path, OperatingSystem.IsMacOS() ? CloseOnExecMacOs : CloseOnExecLinux);
        isMissing = descriptor < 0 && Marshal.GetLastPInvokeError() is Missing or NotDirectory;
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int FLock(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);
}

/// <summary>The result of an attempt to take a lock.</summary>
internal enum LockResult
{
    Taken,

    /// <summary>Another process holds the lock.</summary>
    Held,

    /// <summary>The file system does not support locks.</summary>
    Rejected,
}
