using System.Collections.Concurrent;
using DEngine.Core.Archive;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Storage.Archive;
using DEngine.Storage.Backups;

namespace DEngine.Archive;

/// <summary>
/// Runs a leader's archive jobs on two dedicated threads, one for files of log entries and one for long jobs. The archive may hang, so nothing ever
/// waits for these threads, and a backup's capture (the state of the store that it holds open) can be released before its job has finished.
/// </summary>
internal sealed class Archiver : IArchivePort, IDisposable
{
    private readonly IArchive _archive;
    private readonly KeyGuard _guard;
    private readonly Action<ArchiveJob, Exception?> _onDone;
    private readonly BlockingCollection<ArchiveJob>[] _queues = [[], []];
    private readonly Lock _captureGate = new();

    /// <summary>The full backup whose capture has not been released yet, or null if there is none.</summary>
    private volatile ArchiveJob.Full? _full;

    /// <param name="archive">The archive. This object takes ownership of it.</param>
    /// <param name="guard">The key guard for that archive.</param>
    /// <param name="node">The node ID, for the names of the threads.</param>
    /// <param name="onDone">Called on the job's thread when a job ends, with the exception if it failed.</param>
    public Archiver(IArchive archive, KeyGuard guard, uint node, Action<ArchiveJob, Exception?> onDone) =>
        (_archive, _guard, Node, _onDone) = (archive, guard, node, onDone);

    public string Location => _archive.Location;

    /// <summary>Whether a backup is retaining a state of the store in addition to the current one.</summary>
    public bool HoldsCapture => _full is not null;

    private uint Node { get; }

    public void Start()
    {
        foreach (BlockingCollection<ArchiveJob> queue in _queues)
            new Thread(() => Work(queue)) { Name = $"dengine-archive-{Node}", IsBackground = true }.Start();
    }

    public void Submit(ArchiveJob job)
    {
        if (job is ArchiveJob.Full full) _full = full;
        _queues[job.IsLong ? 1 : 0].Add(job);
    }

    /// <remarks>
    /// The capture is released on the thread pool, because the backup's thread may be reading a page, and the event loop must not wait for that.
    /// </remarks>
    public void Abandon(ArchiveJob.Full job) => _ = Task.Run(() => Release(job));

    /// <summary>Call it after the loop has ended, and before the store is closed.</summary>
    public void Dispose()
    {
        foreach (BlockingCollection<ArchiveJob> queue in _queues) queue.CompleteAdding();
        if (_full is { } full) Release(full);
        _archive.Dispose();
    }

    private void Work(BlockingCollection<ArchiveJob> queue)
    {
        foreach (ArchiveJob job in queue.GetConsumingEnumerable())
        {
            Exception? failure = null;
            try
            {
                if (job is ArchiveJob.Full full) WriteFull(full);
                else RunJob(job);
            }
#pragma warning disable CA1031 // An archive failure must not stop the node. The callback identifies the failures that concern the node's own state.
            catch (Exception error)
#pragma warning restore CA1031
            {
                (failure, job.Failure) = (error, error.Message);
            }

            if (!queue.IsAddingCompleted) _onDone(job, failure);
        }
    }

    private void RunJob(ArchiveJob job)
    {
        if (job is not ArchiveJob.Survey) _guard.Admit(job);
        ArchiveWork.Do(_archive, job);
        if (job is ArchiveJob.Survey survey) _guard.Review(survey);
    }

    private void WriteFull(ArchiveJob.Full job)
    {
        var writer = new BackupWriter(job.Capture);
        try
        {
            _guard.Admit(job);
            ArchiveWork.WriteFull(_archive, job, Next);
        }
        finally
        {
            Release(job);
        }

        ReadOnlyMemory<byte> Next()
        {
            lock (_captureGate)
                return _full == job ? writer.Next() : throw new IOException(
                    "The backup was aborted, because this node's disk is low on space, "
                    + "and the store cannot delete old versions of keys while a backup reads them.");
        }
    }

    private void Release(ArchiveJob.Full job)
    {
        lock (_captureGate)
        {
            if (_full != job) return;
            _full = null;
            Quietly.Dispose(job.Capture);
        }
    }
}
