using DEngine.Core.Archive;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Archive;

/// <summary>Executes a leader's jobs on an archive, and fills in their outcomes. Its methods block, and pass on the archive's exceptions.</summary>
internal static class ArchiveWork
{
    /// <summary>Executes any job except a full backup.</summary>
    public static void Do(IArchive archive, ArchiveJob job, StepLimits limits = default)
    {
        switch (job)
        {
            case ArchiveJob.Run run:
                WriteRun(archive, run, limits);
                break;
            case ArchiveJob.Gap gap:
                using (IArchiveUpload upload = archive.Create(ArchiveFile.Gap(gap.History, gap.Previous, gap.Last).Name)) upload.Complete();
                break;
            case ArchiveJob.Merge merge:
                ArchiveMerge.Do(archive, merge);
                break;
            case ArchiveJob.Survey survey:
                ArchiveSurvey.Do(archive, survey);
                break;
            case ArchiveJob.Prune prune:
                ArchiveSurvey.Prune(archive, prune, limits);
                break;
            default:
                Invariant.Broken($"unknown job {job}");
                break;
        }
    }

    /// <param name="archive">The archive that receives the backup.</param>
    /// <param name="job">The job. The caller disposes of its capture.</param>
    /// <param name="next">Returns the next bytes of that capture, as <see cref="Backups.BackupWriter.Next"/> does.</param>
    public static void WriteFull(IArchive archive, ArchiveJob.Full job, Func<ReadOnlyMemory<byte>> next)
    {
        using IArchiveUpload upload = archive.Create(ArchiveFile.Full(job.History, job.Point).Name);
        while (next() is { IsEmpty: false } bytes)
        {
            upload.Write(bytes);
            job.Bytes += bytes.Length;
        }

        upload.Complete();
    }

    private static void WriteRun(IArchive archive, ArchiveJob.Run job, StepLimits limits)
    {
        ArchiveFile file = ArchiveRun.Describe(job);
        using IArchiveUpload upload = archive.Create(file.Name);
        job.Written = file.Logged with { Bytes = ArchiveRun.Write(job, file.Name, upload, limits) };
        upload.Complete();
        job.Last = file.Last;
    }
}
