using System.Runtime.InteropServices;
using System.Text;
using DEngine.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Configuration.Loading;

/// <summary>
/// Checks whether a directory is writable by trying to write to it. Permission bits are unreliable, because of root, read-only mounts and quotas.
/// </summary>
internal static class DirectoryProbe
{
    /// <summary>
    /// Creates the directory if necessary, and tries to write to it. Returns null if it is writable or merely full, and otherwise a description of the problem.
    /// A newly created directory is kept, because another node that is starting concurrently may already be using it.
    /// </summary>
    public static string? FindFault(string directory)
    {
        if (File.Exists(directory))
            return "a file";

        try
        {
            RealDisk.MakeDirectory(directory);
            string probe = Path.Combine(directory, $".probe-{Guid.NewGuid():N}");
            using FileStream file = new(probe, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 1, FileOptions.DeleteOnClose);
            file.WriteByte(0);
            return null;
        }
        catch (IOException full) when (RealDisk.IsFull(full))
        {
            // The directory is writable but full. A node then serves reads, and waits for free space.
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            return $"a directory{RelativePaths.Explain(directory)} that cannot be written ({e.Message.ReplaceLineEndings(" ")})";
        }
    }

    /// <summary>
    /// Predicts the result of <see cref="FindFault"/> without creating or writing anything, by asking the system about the nearest existing directory.
    /// Permissions are not checked on Windows.
    /// </summary>
    public static string? PredictFault(string directory)
    {
        const int WriteAndSearch = 2 | 1;
        if (File.Exists(directory))
            return "a file";

        string? nearest = Path.GetFullPath(directory);
        while (nearest is not null && !Path.Exists(nearest))
            nearest = Path.GetDirectoryName(nearest);
        string? cause = nearest is null ? "the drive does not exist"
            : !Directory.Exists(nearest) ? $"{nearest} is a file"
            : !OperatingSystem.IsWindows() && Access(Encoding.UTF8.GetBytes($"{nearest}\0"), WriteAndSearch) != 0
                ? $"{nearest}: {Marshal.GetLastPInvokeErrorMessage()}"
            : null;
        return cause is null ? null : $"a directory{RelativePaths.Explain(directory)} that cannot be written ({cause})";
    }

    [DllImport("libc", EntryPoint = "access", SetLastError = true)]
    private static extern int Access(byte[] path, int mode);
}
