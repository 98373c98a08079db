using DEngine.Configuration.Schema;
using DEngine.Storage;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Migration;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;

namespace DEngine.Directories;

/// <summary>
/// Prevents a node from starting as an empty store where its operator expects data. Such a node would become ready, accept writes, and tell its clients that
/// their keys do not exist. Unknown files, and files that are known not to be data, never prevent startup.
/// </summary>
internal static class StartupChecks
{
    /// <summary>Checks the parent and sibling directories. Call it before the data directory is created.</summary>
    /// <exception cref="UnusableDirectoryException">The data is next to the data directory instead of in it.</exception>
    public static void CheckNearbyDirectories(string directory)
    {
        if (ForeignData.FindInterruptedRecovery(directory) is { } half) throw new UnusableDirectoryException(half);
        if (Path.Exists(directory)) return;
        string root = Path.GetDirectoryName(directory)!;
        string? found = ForeignData.FindEtcdIn(root)
            ?? (ForeignData.IsDataDirectory(root) ? "the files of a single node, which belong in a subdirectory named after the node ID" : null);
        if (found is not null)
        {
            throw new UnusableDirectoryException(
                $"The data directory {directory} does not exist, but {root} contains {found}. Nothing was changed. Correct {FieldPaths.DbRootDir}. "
                + $"If the node should start empty, create the directory {directory}.");
        }
    }

    /// <summary>Checks the contents of the data directory. Call it while holding the directory's lock, before anything in it is changed.</summary>
    /// <exception cref="UnusableDirectoryException">The directory contains foreign or incomplete data, or a change to it was interrupted.</exception>
    public static void CheckContent(RealDisk disk, bool hasLog)
    {
        string directory = disk.DirectoryPath;
        if (DirectoryChange.FindUnfinished(disk) is { } unfinished) throw new UnusableDirectoryException(DirectoryChange.Describe(unfinished, directory));
        IReadOnlyList<string> names = disk.List();
        if (hasLog || names.Any(NodeFiles.IsCompleteSnapshot) || names.Any(name => name.StartsWith(StagedFiles.Prefix, StringComparison.Ordinal))) return;
        if (names.FirstOrDefault(name => PageName.TryParse(name, out _) || SnapshotName.IsCorrupted(name)) is { } part)
        {
            throw new UnusableDirectoryException(
                $"The data directory {directory} is incomplete: it contains {part}, but neither a log nor a usable snapshot. Nothing was changed. "
                + $"Restore the missing files if you can. {ResetAdvice.Text}");
        }

        if ((ForeignData.FindStoreIn(directory) ?? ForeignData.FindBackupIn(directory)) is { } found)
        {
            throw new UnusableDirectoryException(
                $"The data directory {directory} has no data for this node, but contains {found}. Nothing was changed. The data directory is the "
                + $"subdirectory of {FieldPaths.DbRootDir} that is named after the node ID. "
                + "If the node should start empty, move that data out of the directory.");
        }
    }

    /// <summary>
    /// Explains an access error by naming the owner of the file that the node may not open. This happens, for example, after a copy or a command of an earlier
    /// release was run as root.
    /// </summary>
    /// <returns>An exception with the explanation, or null if file ownership does not explain the error.</returns>
    public static UnusableDirectoryException? ExplainAccessDenied(string directory, UnauthorizedAccessException rejection)
    {
        if (FileOwner.OfProcess is not { } process) return null;
        string[] paths = [directory];
        Cleanup.Try(
            () => paths = [directory, .. Directory.GetFileSystemEntries(directory).Where(path => rejection.Message.Contains(path, StringComparison.Ordinal))]);
        return paths.LastOrDefault(path => FileOwner.Of(path) is { } owner && owner.User != process.User) is not { } foreign ? null : new(
            $"{rejection.Message} {foreign} belongs to user {FileOwner.Of(foreign)?.User}, and the node runs as user {process.User}. "
                + "Start it as that owner, or run "
            + $"'chown -R {process.User}:{process.Group} {directory}{Path.DirectorySeparatorChar}' as root.", rejection);
    }
}
