using DEngine.Core.Persistence;

namespace DEngine.Storage.Disk;

/// <summary>Distinguishes a full disk and a lack of file descriptors, which may be transient, from all other I/O errors, which are final.</summary>
internal static class DiskErrors
{
    private const int NoSpaceUnix = 28; // ENOSPC, the same number on Linux and macOS
    private const int QuotaLinux = 122; // EDQUOT
    private const int QuotaMacOs = 69; // EDQUOT
    private const int DiskFullWindows = unchecked((int)0x80070070); // ERROR_DISK_FULL
    private const int HandleDiskFullWindows = unchecked((int)0x80070027); // ERROR_HANDLE_DISK_FULL

    private const int DeviceFaultUnix = 5; // EIO, the same number on Linux and macOS
    private const int SystemFilesUnix = 23; // ENFILE, the same number on Linux and macOS
    private const int ProcessFilesUnix = 24; // EMFILE, the same number on Linux and macOS

    private const int WouldBlockLinux = 11; // EWOULDBLOCK
    private const int WouldBlockMacOs = 35;
    private const int SharingViolationWindows = unchecked((int)0x80070020); // ERROR_SHARING_VIOLATION
    private const int NotPermittedUnix = 1; // EPERM, the same number on Linux and macOS
    private const int NotSupportedLinux = 95; // EOPNOTSUPP
    private const int NotSupportedMacOs = 45; // ENOTSUP

    /// <summary>Returns true if no file descriptor was available. Nothing was opened or created, and the device was not accessed.</summary>
    public static bool LacksDescriptor(IOException error) => error.HResult is ProcessFilesUnix or SystemFilesUnix && !OperatingSystem.IsWindows();

    /// <summary>Returns true if the device was accessed and failed to store the data.</summary>
    public static bool IsDeviceFault(IOException error) => (error.HResult == DeviceFaultUnix && !OperatingSystem.IsWindows()) || IsFull(error);

    /// <summary>Returns true if another process holds the file's lock.</summary>
    public static bool IsLocked(IOException error) => error.HResult switch
    {
        SharingViolationWindows => true,
        WouldBlockLinux => OperatingSystem.IsLinux(),
        WouldBlockMacOs => OperatingSystem.IsMacOS(),
        _ => false,
    };

    /// <summary>Returns true if the file system does not support the operation.</summary>
    public static bool IsUnsupported(IOException error) => error.HResult switch
    {
        NotPermittedUnix => !OperatingSystem.IsWindows(),
        NotSupportedLinux => OperatingSystem.IsLinux(),
        NotSupportedMacOs => OperatingSystem.IsMacOS(),
        _ => false,
    };

    /// <summary>
    /// Returns true if the disk is full or a quota is exceeded, for use in exception filters. .NET keeps the operating system's error number in
    /// <see cref="Exception.HResult"/>.
    /// </summary>
    public static bool IsFull(IOException error) => error.HResult switch
    {
        DiskFullWindows or HandleDiskFullWindows => true,
        NoSpaceUnix => !OperatingSystem.IsWindows(),
        QuotaLinux => OperatingSystem.IsLinux(),
        QuotaMacOs => OperatingSystem.IsMacOS(),
        _ => false,
    };

    public static DiskFullException Full(string path, IOException cause) =>
        new($"No space left on the disk for {path}. Writes are rejected until space is available. Existing data is not affected.", cause);
}
