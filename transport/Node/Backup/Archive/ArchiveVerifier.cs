using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Verifies every file of an archive. It loads each full backup as a restore would, and replays the entries up to the next full backup. A corrupted file
/// therefore prevents the comparison of digests only up to that next backup. A run is a file of consecutive log entries.
/// This class blocks, and is not thread-safe.
/// </summary>
internal sealed class ArchiveVerifier(BackupArchive archive, IProgress<double>? progress, CancellationToken cancellationToken)
{
    private readonly HashSet<ArchiveFile> _opened = [];
    private readonly HashSet<ArchiveFile> _deleted = [];
    private readonly List<ArchiveFinding> _corruptions = [];
    private readonly SortedSet<string> _machines = new(StringComparer.Ordinal);
    private int _fullBackups;
    private long _entries;

    /// <param name="history">The lineage to verify, or null for all.</param>
    public ArchiveReport Verify(string? history)
    {
        var catalog = ArchiveCatalog.ReadHistory(archive.Files, history);
        ArchiveFile[] files = ArchiveListing.FilesOf(archive.Files, catalog, history);
        Action<long> onRead = BackupArchive.Meter(files.Sum(static file => file.Bytes), progress, cancellationToken);
        foreach (ArchiveSpan span in catalog.Spans.Where(span => history is null || PointFinder.IsNamed(span.History, history)))
        {
            for (int i = 0; i < span.Fulls.Count; i++)
                Replay(span, span.Fulls[i], i + 1 < span.Fulls.Count ? span.Fulls[i + 1].Last.Index : span.Last.Index, onRead);
        }

        // These runs come after a corrupted file or a hole, or another run has the same entries. Only their checksums can be verified.
        ArchiveFile[] others = [.. files.Where(file => file.Kind == ArchiveFileKind.Run && !_opened.Contains(file))];
        using var fetched = new ReadAheadArchive(archive.Files, others);
        foreach (ArchiveFile run in others)
        {
            _ = Check(run, () => ArchiveRun.Read(fetched, run));
            onRead(run.Bytes);
        }

        // Only a new listing distinguishes a file that has expired in the meantime from one that was lost, because a lost file leaves a hole.
        var listing = ArchiveListing.Read(archive.Files, history);
        List<string> histories = [.. listing.Histories];
        return new ArchiveReport
        {
            Findings = [.. listing.Holes.Concat(_corruptions.Distinct()).OrderBy(finding => (histories.IndexOf(finding.History), finding.FirstRevision))],
            FullBackups = _fullBackups,
            Entries = _entries,
            DeletedFiles = _deleted.Count,
            UncheckedStateMachines = [.. _machines],
        };
    }

    private void Replay(ArchiveSpan span, ArchiveFile full, long lastIndex, Action<long> onRead)
    {
        using var scratch = new ScratchReplay(archive.Files, span, archive.ScratchDirectory, archive.Services, onRead);
        ArchiveReplay replay = scratch.Replay;
        if (!Check(full, () => replay.Load(full))) return;
        _fullBackups++;
        foreach (ArchiveFile run in span.Runs.Where(run => run.Last.Index > full.Last.Index))
        {
            if (replay.Applier.AppliedIndex == lastIndex || !Check(run, () => replay.ApplyThrough(Math.Min(run.Last.Index, lastIndex)))) break;
        }

        _machines.UnionWith(scratch.Machines.Registry.Records.Where(static named => named.Value.IsUsed).Select(static named => named.Key));
        _entries += replay.Applier.AppliedIndex - full.Last.Index;
    }

    private bool Check(ArchiveFile file, Action read)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _opened.Add(file);
        try
        {
            read();
            return true;
        }
        catch (InvalidDataException gone) when (gone.InnerException is FileNotFoundException)
        {
            _deleted.Add(file);
        }
        catch (MissingKeyException missing)
        {
            _corruptions.Add(new ArchiveFinding(ArchiveFindingKind.MissingKey, file.History.Id, file.FirstIndex, file.Last.Index, missing.Message));
        }
        catch (InvalidDataException corruption)
        {
            // The code that reads a backup's content does not know the file's name, so add it.
            string message = corruption.Message.Contains(file.History.Folder, StringComparison.Ordinal)
                ? corruption.Message
                : $"{file.Name} cannot be used. {corruption.Message}";
            _corruptions.Add(new ArchiveFinding(ArchiveFindingKind.Damaged, file.History.Id, file.FirstIndex, file.Last.Index, message));
        }

        return false;
    }
}
