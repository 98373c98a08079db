namespace DEngine.Storage.Archive;

/// <summary>
/// Reads runs (archive files of log entries) that an earlier listing showed. If the leader has since merged a run into a larger file and deleted it, the
/// entries are read from that file. Not thread-safe.
/// </summary>
internal sealed class RunReader(IArchive archive)
{
    /// <summary>How often the archive is listed again for one run. Once is not enough, because a merged file may be merged again before it is read.</summary>
    private const int ListingsMax = 4;

    private IReadOnlyList<ArchiveFile> _mergedFiles = [];
    private (ArchiveFile File, ArchiveRun Content)? _merged;

    /// <returns>The file's entries. If they come from a merged file, the result also has other entries before and after them.</returns>
    /// <exception cref="InvalidDataException">The file is corrupted, or it is missing and no merged file has its entries.</exception>
    public ArchiveRun Read(ArchiveFile file)
    {
        if (_merged is { } last && last.File.Replaces(file)) return last.Content;
        for (int listings = 0; ; listings++)
        {
            ArchiveFile source = FindMerged(file) ?? file;
            try
            {
                var run = ArchiveRun.Read(archive, source);
                _merged = source == file ? null : (source, run);
                return run;
            }
            catch (InvalidDataException gone) when (gone.InnerException is FileNotFoundException && listings < ListingsMax)
            {
                _mergedFiles = [.. ArchiveCatalog.Read(archive, file.History.Folder).Files.Where(static listed => listed.Tier > 0)];
                if (FindMerged(file) is null) throw;
            }
        }
    }

    private ArchiveFile? FindMerged(ArchiveFile file) => _mergedFiles.FirstOrDefault(merged => merged.Replaces(file));
}
