using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>The user and group of a file. Root hands what it makes in a service's directory to that service, which could not open it otherwise. Linux only.</summary>
internal readonly partial record struct FileOwner(uint User, uint Group)
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const uint UserAndGroup = 0x8 | 0x10; // STATX_UID | STATX_GID

    /// <summary>In units of 4 bytes. The layout of struct statx is the same on every processor.</summary>
    private const int StatusWords = 64, UserWord = 5, GroupWord = 6;

    /// <summary>The user and group of this process; null: not on Linux.</summary>
    public static FileOwner? OfProcess => OperatingSystem.IsLinux() ? new FileOwner(GetUser(), GetGroup()) : null;

    /// <summary>Null: there is no such file, or the system does not say.</summary>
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
            // A C library from before 2018.
            return null;
        }
    }

    /// <summary>The owner of the first of these paths that is not root's. Null: there is none, or this process is not root and keeps what it makes.</summary>
    public static FileOwner? ToKeep(params string[] paths) => Environment.IsPrivilegedProcess ? paths.Select(Of).FirstOrDefault(owner => owner is { User: not 0 }) : null;

    /// <summary>A refusal is ignored: on some volumes the options of the mount decide, and a node that cannot open a file names its owner.</summary>
    public void Take(SafeFileHandle file) => _ = ChangeOwner(file, User, Group);

    /// <inheritdoc cref="Take(SafeFileHandle)"/>
    public void Take(string path) => _ = ChangeOwnerWithoutFollowing(path, User, Group);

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
