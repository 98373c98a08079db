using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;

namespace DEngine.Directories;

/// <summary>Recognizes data that an operator may expect a node to serve, and that the node would not read. Each answer is a phrase; null: there is none.</summary>
internal static class ForeignData
{
    /// <summary>etcd's data, or data directories one or two levels down, as in db/1/1 and db/1/db/1.</summary>
    public static string? FindStoreIn(string directory) => FindEtcdIn(directory) ?? (
        FoldersIn(directory).SelectMany(folder => FoldersIn(folder).Prepend(folder))
            .FirstOrDefault(folder => Path.GetFileName(folder).All(char.IsAsciiDigit) && IsDataDirectory(folder)) is { } nested
            ? $"the data directory {nested}"
            : null);

    /// <summary>The path of a data directory of another node within a db_root_dir.</summary>
    public static string? FindOtherNodeIn(string root, uint node) =>
        FoldersIn(root).FirstOrDefault(folder => uint.TryParse(Path.GetFileName(folder), out uint id) && id != node && IsDataDirectory(folder));

    public static string? FindEtcdIn(string directory) =>
        Directory.Exists(Path.Combine(directory, "member", "snap")) || Directory.Exists(Path.Combine(directory, "member", "wal"))
            ? "etcd's data (member/), which only 'dengine import --from-etcd' can import"
            : null;

    /// <summary>A backup under any name, or a database file of etcd.</summary>
    public static string? FindBackupIn(string directory)
    {
        foreach (FileInfo file in Entries(() => new DirectoryInfo(directory).GetFiles()))
        {
            // The length also keeps this from opening a pipe, which would block.
            if (file.Length < 20 || file.Name.StartsWith('.') || NodeFiles.Includes(file.Name)) continue;
            byte[] head = HeadOf(file.FullName);
            if (head.AsSpan().StartsWith("ENGSNAP1"u8)) return $"the backup {file.Name}, which must first be restored with 'dengine snapshot restore'";
            if (IsEtcdHead(head)) return $"the etcd snapshot {file.Name}: start etcd from that snapshot, and run 'dengine import --from-etcd'";
        }

        return null;
    }

    /// <summary>etcd's snapshot is a bbolt database, whose magic number follows the header of its first page.</summary>
    public static bool IsEtcdHead(ReadOnlySpan<byte> head) => head.Length >= 20 && head[16..20] is [0xED, 0xDA, 0x0C, 0xED];

    /// <summary>A node has run there, or a backup was restored there.</summary>
    public static bool IsDataDirectory(string directory) => Entries(() => Directory.GetFiles(directory))
        .Select(path => Path.GetFileName(path)).Any(name => name == DirectoryIdentity.FileName || NodeFiles.IsWholeSnapshot(name));

    /// <summary>
    /// Release 0.3.0 recovered beside the directory, and then exchanged the two by two renames. Between them the node had no directory. The answer is a whole message.
    /// </summary>
    public static string? FindHalfRecoverBeside(string directory)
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

    /// <summary>Zeros where the file is shorter or cannot be read.</summary>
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

    /// <summary>Without the volume's own, such as .snapshots.</summary>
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
