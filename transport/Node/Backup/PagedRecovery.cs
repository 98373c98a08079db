using DEngine.Engine;
using DEngine.Protocol.Access;
using DEngine.Storage;
using DEngine.Storage.Backups;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Pages;

namespace DEngine.Directories;

/// <summary>
/// Recovers a node on a volume that has no space for copies of the data. It applies the log, and writes a checkpoint that has no members and refers to the
/// node's existing pages. Pages are immutable, so the old and the new files share them through hard links.
/// </summary>
internal static class PagedRecovery
{
    /// <summary>The ordinary recovery makes up to three copies of the directory, and the following startup makes a fourth.</summary>
    private const int CopiesMax = 4;

    /// <summary>Returns whether the directory has pages, and its volume may be too small for the ordinary recovery.</summary>
    public static bool IsNeeded(OfflineDirectory target)
    {
        string[] names = [.. target.Disk.List().Where(NodeFiles.Includes)];
        return names.Any(static name => PageName.TryParse(name, out _)) && !CustomLogGuard.IsIn(target.Disk)
            && target.Disk.FreeBytes / CopiesMax < names.Sum(name => new FileInfo(Path.Combine(target.FullPath, name)).Length);
    }

    /// <summary>Writes the new files under their staged names, for <see cref="DirectoryChange.BeginRecover"/>. The node's files stay as they are.</summary>
    /// <returns>
    /// The reason why acknowledged entries may be missing, or an empty string if none are. Null if only the ordinary recovery can do the job, in which case
    /// nothing is staged.
    /// </returns>
    public static string? TryStage(OfflineDirectory target, string? rootPassword, out LostValueException? corruption)
    {
        corruption = null;
        PasswordHash? password = rootPassword is null ? null : StoreAuth.Hash(rootPassword, PasswordHash.DefaultIterations);
        string[] names = [.. target.Disk.List().Where(NodeFiles.Includes)];
        using var scratch = new ScratchFolder(Path.Combine(target.MakeScratchFolder(), "pages"));
        using var own = new RealDisk(scratch.Path);
        using var original = new ReadOnlyDisk(target.FullPath);

        // FASTER uses its files from threads of its own, which the overlay does not allow.
        foreach (string name in names.Where(IsOfFaster)) NodeFileCopy.Make(Path.Combine(target.FullPath, name), Path.Combine(scratch.Path, name));
        using var copy = new OverlayDisk(original, names.Where(static name => !IsOfFaster(name)), own);
        (string Missing, string[] Files)? written;
        try
        {
            using DirectoryPages pages = DirectoryPages.WithoutCleaning(copy);
            written = StoppedDirectory.WriteCheckpoint(copy, own, pages, password);
        }
        catch (LostValueException lost)
        {
            // An older snapshot or the log may still have the value.
            corruption = lost;
            return null;
        }

        foreach (string name in written?.Files ?? [])
        {
            string staged = Path.Combine(target.FullPath, DirectoryChange.StagedNameOf(name));
            if (copy.OriginalOf(name) is not { } shared) File.Move(Path.Combine(scratch.Path, name), staged);
            else if (!HardLink.TryMake(Path.Combine(target.FullPath, shared), staged)) CopyDurably(Path.Combine(target.FullPath, shared), staged);
            target.Disk.Owner?.ApplyTo(staged);
        }

        return written?.Missing;
    }

    private static bool IsOfFaster(string name) => name.StartsWith("faster-log.", StringComparison.Ordinal);

    private static void CopyDurably(string path, string newPath)
    {
        NodeFileCopy.Make(path, newPath);
        using var file = new FileStream(newPath, FileMode.Open, FileAccess.Write);
        DurableFile.Sync(file.SafeFileHandle, newPath);
    }
}
