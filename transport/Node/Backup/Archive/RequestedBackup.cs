using DEngine.Core.Archive;
using DEngine.Engine;
using DEngine.Network.Access;

namespace DEngine.Archive;

/// <summary>Makes this node write a full backup to the archive, whether or not it is the leader, and waits for the backup.</summary>
internal static class RequestedBackup
{
    /// <summary>How long to wait for the node to learn where the backup belongs in the archive, while no job that could find out is in progress.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    public static async Task<(long Revision, string History)> WriteAsync(
        NodeArchive archive, LoopCalls loop, Administrator? by, CancellationToken cancellationToken)
    {
        ArchiveJob.Full job = await BeginAsync(archive, loop, by, cancellationToken).ConfigureAwait(false);
        while (await loop.AskAsync((node, _) => node.Archive!.Writer.IsInProgress(job), cancellationToken).ConfigureAwait(false))
            await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false);
        return job.Failure is { } failure ? throw Failed(archive, failure) : (job.Point.Index, job.History.Id);
    }

    private static async Task<ArchiveJob.Full> BeginAsync(NodeArchive archive, LoopCalls loop, Administrator? by, CancellationToken cancellationToken)
    {
        for (TimeSpan? since = null; ; await Task.Delay(LoopCalls.Pause, cancellationToken).ConfigureAwait(false))
        {
            (ArchiveJob.Full? job, bool isBusy, TimeSpan now) = await loop.AskAsync(
                by,
                static (node, now) => (node.Archive!.Writer.TryBeginFull(now), node.Archive.Writer.IsBusy || node.IsStoreReleased, now),
                cancellationToken).ConfigureAwait(false);
            if (job is not null) return job;
            if (archive.ListingFailure is { } failure) throw Failed(archive, failure);
            since = isBusy ? now : since ?? now;
            if (now - since > WaitTimeout)
                throw new NotReadyException(
                    "This node cannot write a backup, because the leader has not told it how much of the log is already archived. "
                    + "Send the request to the leader, and check that the leader has backup.to set.");
        }
    }

    private static IOException Failed(NodeArchive archive, string failure) =>
        new($"No full backup was written to the archive {archive.Archiver.Location}: {failure.TrimEnd('.')}.");
}
