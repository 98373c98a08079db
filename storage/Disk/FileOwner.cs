using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// The user and group of a file. When root creates a file in a service's directory, it gives the file to that service's user, who could not open it otherwise.
/// Linux only.
/// </summary>
internal readonly partial record struct FileOwner(uint User, uint Group)
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const uint UserAndGroup = 0x8 | 0x10; // STATX_UID | STATX_GID

    /// <summary>The size of struct statx and the offsets of its fields, in units of 4 bytes. The layout is the same on every processor.</summary>
    private const int StatusWords = 64, UserWord = 5, GroupWord = 6;

    /// <summary>The user and group of this process, or null if it does not run on Linux.</summary>
    public static FileOwner? OfProcess => OperatingSystem.IsLinux() ? new FileOwner(GetUser(), GetGroup()) : null;

    /// <summary>Returns the owner of a file, or null if the file does not exist or the system does not report it.</summary>
    public static FileOwner? Of(string path)
    {
        if (!OperatingSystem.IsLinux()) return null;
        Span<uint> status = stackalloc uint[StatusWords];
        try
        {
            return Status(WorkingDirectory, path, 0, UserAndGroup, ref status[0]) == 0 ? new FileOwner(status[UserWord], status[GroupWord]) : null;
        }
        catch (EntryPointNotFoundException)
        {
            // C libraries from before 2018 lack statx.
            return null;
        }
    }

    /// <summary>
    /// Returns the owner of the first of these paths that does not belong to root. Returns null if there is none, or if this process is not root and so keeps
    /// the files that it creates.
    /// </summary>
    public static FileOwner? FindOwnerToPreserve(params string[] paths) =>
        Environment.IsPrivilegedProcess ? paths.Select(Of).FirstOrDefault(owner => owner is { User: not 0 }) : null;

    /// <summary>
    /// Gives a file to this owner. A failure is ignored, because on some volumes the mount options determine the owner, and a node that cannot open a file
    /// reports who owns it.
    /// </summary>
    public void ApplyTo(SafeFileHandle file) => _ = ChangeOwner(file, User, Group);

    /// <inheritdoc cref="ApplyTo(SafeFileHandle)"/>
    public void ApplyTo(string path) => _ = ChangeOwnerWithoutFollowing(path, User, Group);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int directory, string path, int flags, uint mask, ref uint status);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint GetUser();

    [LibraryImport("libc", EntryPoint = "getegid")]
    private static partial uint GetGroup();

    [LibraryImport("libc", EntryPoint = "fchown")]
    private static partial int ChangeOwner(SafeFileHandle file, uint user, uint group);

    [LibraryImport("libc", EntryPoint = "lchown", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwnerWithoutFollowing(string path, uint user, uint group);
}
