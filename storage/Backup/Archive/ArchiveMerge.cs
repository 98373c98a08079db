using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Log;

namespace DEngine.Storage.Archive;

/// <summary>
/// Merges consecutive runs (archive files of log entries) into one compressed file. It reads that file back, and only then deletes the runs (B7).
/// </summary>
internal static class ArchiveMerge
{
    public static void Do(IArchive archive, ArchiveJob.Merge job)
    {
        try
        {
            // If there is only one source, an earlier job has already written the merged file, but did not delete the runs that it replaces.
            ArchiveFile merged = job.Sources is [var only] ? ArchiveFile.Of(job.History, only) : Write(archive, job);
            ReadBack(archive, merged, ArchiveFile.Of(job.History, job.Sources[0]));
            job.Merged = merged.Logged;
        }
        catch (InvalidDataException gone) when (gone.InnerException is FileNotFoundException)
        {
            job.IsFileMissing = true;
            throw new IOException("An archived log file is missing. Another node may have merged it into a larger file while it was the leader.", gone);
        }
        catch (InvalidDataException corruption)
        {
            job.IsFileCorrupted = true;
            throw new IOException(corruption.Message, corruption);
        }

        archive.Delete([.. job.Replaced.Select(run => ArchiveFile.Of(job.History, run).Name).Distinct()]);
    }

    private static ArchiveFile Write(IArchive archive, ArchiveJob.Merge job)
    {
        (List<Entry> entries, ArchivePoint? previous, ArchivePoint reach) = ([], null, default);
        foreach (ArchiveFile file in job.Sources.Select(source => ArchiveFile.Of(job.History, source)))
        {
            var run = ArchiveRun.Read(archive, file);
            if (previous is null) previous = reach = run.Previous;
            bool hasOtherDigest = run.Previous.Index == reach.Index && run.Previous.Digest != reach.Digest && run.Previous.Digest != 0 && reach.Digest != 0;
            if (!run.Entries.Contains(reach.Position) || hasOtherDigest)
                throw new InvalidDataException($"{file.Name} does not continue where the archive's previous log file ends. Run 'dengine backup verify'.");
            for (long index = reach.Index + 1; index <= file.Last.Index; index++) entries.Add(run.Entries[index]);
            reach = file.Last;
        }

        return ArchiveRun.WriteMerged(archive, new ArchiveJob.Run(job.History, previous!.Value, entries, reach.Digest), job.Tier);
    }

    private static void ReadBack(IArchive archive, ArchiveFile merged, ArchiveFile firstSource)
    {
        try
        {
            _ = ArchiveRun.Read(archive, merged);
        }
        catch (InvalidDataException corruption) when (firstSource != merged && corruption.InnerException is not FileNotFoundException)
        {
            // Delete the merged file, because a reader would prefer it to the intact runs. It stays if another leader has already replaced those runs with a
            // file of the same name.
            ArchiveErrors.Open(archive, firstSource).Dispose();
            archive.Delete([merged.Name]);
            throw new IOException($"The merged file {merged.Name} failed verification after it was written, so the original log files are kept.", corruption);
        }
    }
}
