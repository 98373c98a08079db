using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;

namespace DEngine.Directories;

/// <summary>
/// Recognizes data that an operator may expect a node to serve, but that the node would not read. The Find methods return text for a message, or null if they
/// find nothing.
/// </summary>
internal static class ForeignData
{
    /// <summary>Looks for etcd's data, or for data directories one or two levels down, as in db/1/1 and db/1/db/1.</summary>
    public static string? FindStoreIn(string directory) => FindEtcdIn(directory) ?? (
        FoldersIn(directory).SelectMany(folder => FoldersIn(folder).Prepend(folder))
            .FirstOrDefault(folder => Path.GetFileName(folder).All(char.IsAsciiDigit) && IsDataDirectory(folder)) is { } nested
            ? $"the data directory {nested}"
            : null);

    /// <summary>Returns the path of another node's data directory within a db_root_dir, or null if there is none.</summary>
    public static string? FindOtherNodeIn(string root, uint node) =>
        FoldersIn(root).FirstOrDefault(folder => uint.TryParse(Path.GetFileName(folder), out uint id) && id != node && IsDataDirectory(folder));

    public static string? FindEtcdIn(string directory) =>
        Directory.Exists(Path.Combine(directory, "member", "snap")) || Directory.Exists(Path.Combine(directory, "member", "wal"))
            ? "etcd's data (member/), which only 'dengine import --from-etcd' can import"
            : null;

    /// <summary>Looks for a backup under any file name, or for an etcd database file.</summary>
    public static string? FindBackupIn(string directory)
    {
        foreach (FileInfo file in Entries(() => new DirectoryInfo(directory).GetFiles()))
        {
            // The length check also avoids opening a pipe, which would block.
            if (file.Length < 20 || file.Name.StartsWith('.') || NodeFiles.Includes(file.Name)) continue;
            byte[] head = HeadOf(file.FullName);
            if (head.AsSpan().StartsWith("ENGSNAP1"u8)) return $"the backup {file.Name}, which must first be restored with 'dengine snapshot restore'";
            if (IsEtcdHead(head)) return $"the etcd snapshot {file.Name}: start etcd from that snapshot, and run 'dengine import --from-etcd'";
        }

        return null;
    }

    /// <summary>
    /// Returns whether these are the first bytes of an etcd snapshot. Such a snapshot is a bbolt database, whose magic number follows the header of its first
    /// page.
    /// </summary>
    public static bool IsEtcdHead(ReadOnlySpan<byte> head) => head.Length >= 20 && head[16..20] is [0xED, 0xDA, 0x0C, 0xED];

    /// <summary>Returns whether a node has run in the directory, or a backup was restored into it.</summary>
    public static bool IsDataDirectory(string directory) => Entries(() => Directory.GetFiles(directory))
        .Select(path => Path.GetFileName(path)).Any(name => name == DirectoryIdentity.FileName || NodeFiles.IsCompleteSnapshot(name));

    /// <summary>
    /// Detects an interrupted recovery by release 0.3.0, and returns a complete error message, or null if there is none. That release recovered into a sibling
    /// directory, and then swapped the two with two renames, between which the node had no directory.
    /// </summary>
    public static string? FindInterruptedRecovery(string directory)
    {
        string target = new DirectoryInfo(directory) is { LinkTarget: not null } link ? link.ResolveLinkTarget(returnFinalTarget: true)!.FullName : directory;
        target = Path.TrimEndingDirectorySeparator(target);
        string kept = $"{target}.{OfflineDirectory.KeptName}";
        if (!Directory.Exists(kept) || IsDataDirectory(target)) return null;
        string? work = Entries(() => Directory.GetDirectories(Path.GetDirectoryName(target)!, $"{Path.GetFileName(target)}.recover-*"))
            .FirstOrDefault(folder => Directory.Exists(Path.Combine(folder, "restored")));
        return work is null ? null
            : $"'dengine recover' of an earlier release was interrupted, and the node's data is in {kept}. "
                + $"Move it back to {target}, delete {work}, and run the recovery again.";
    }

    /// <summary>Reads the first bytes of a file. Bytes that are missing or cannot be read are returned as zeros.</summary>
    private static byte[] HeadOf(string file)
    {
        byte[] head = new byte[20];
        Cleanup.Try(() =>
        {
            using FileStream stream = File.OpenRead(file);
            if (stream.CanSeek) _ = stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
        });
        return head;
    }

    /// <summary>Lists the subdirectories, except for lost+found and hidden ones, such as a volume's .snapshots.</summary>
    private static IEnumerable<string> FoldersIn(string directory) =>
        Entries(() => Directory.GetDirectories(directory)).Where(folder => Path.GetFileName(folder) is not ("lost+found" or ['.', ..]));

    private static T[] Entries<T>(Func<T[]> list)
    {
        try
        {
            return list();
        }
        catch (Exception closed) when (closed is DirectoryNotFoundException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
