using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// Creates files and directories that only the user of the process can access, because they contain every value, and makes their names durable (Z9). On
/// Windows, the directory's own permissions apply.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode FileModeBits = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode DirectoryModeBits = FileModeBits | UnixFileMode.UserExecute;

    /// <summary>Sets a file's mode to 0600, regardless of the umask. It does nothing on a file system without such modes.</summary>
    public static void Restrict(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows()) return;
        try
        {
            File.SetUnixFileMode(file, FileModeBits);
        }
        catch (Exception denied) when (denied is UnauthorizedAccessException || (denied is IOException io && DiskErrors.IsUnsupported(io)))
        {
            // On a file system without permissions, such as FAT or a network share, the mount options determine which users may read the file.
        }
    }

    /// <summary>
    /// Creates a directory and any missing parents with mode 0700, and makes all their names durable. It also does that for existing directories where
    /// possible, because the process that created them may have exited before it did so.
    /// </summary>
    /// <exception cref="IOException">A directory cannot be created, or the device failed.</exception>
    public static void MakeDirectory(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent) return;
        bool isNew = !Directory.Exists(path);
        MakeDirectory(parent);
        if (isNew)
        {
            if (OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
            else Directory.CreateDirectory(path, DirectoryModeBits);
        }

        try
        {
            UnixSync.Directory(parent);
        }
        catch (IOException error) when (!isNew && !DiskErrors.IsDeviceFault(error))
        {
            // This process may not open the parent, or the parent is on a read-only device, so nothing was created there.
        }
    }
}
