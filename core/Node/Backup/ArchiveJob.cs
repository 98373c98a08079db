using DEngine.Core.Snapshots;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Log;

namespace DEngine.Core.Archive;

/// <summary>Receives a node's work on the archive. Its methods are called on the event loop, and must not block.</summary>
internal interface IArchivePort
{
    /// <summary>
    /// Submits a job, which is returned through <see cref="ArchiveManager.OnDone"/>. At most one long job and one short job are in progress, and they run
    /// concurrently.
    /// </summary>
    void Submit(ArchiveJob job);

    /// <summary>Releases the capture of a backup that is in progress, even if the archive hangs. The job then fails.</summary>
    void Abandon(ArchiveJob.Full job);
}

/// <summary>
/// Work on the backup archive, which the event loop hands to another thread. That thread fills in the outcome. The archive holds full backups and runs,
/// which are files of consecutive log entries. Its tip is the last entry that it covers, and a history is a folder with the files of one continuous log.
/// </summary>
internal abstract class ArchiveJob
{
    /// <summary>Whether this is a long job. Runs (batches of log entries) must not wait for a long job.</summary>
    public virtual bool IsLong => true;

    /// <summary>A human-readable reason why the job failed, or null if it succeeded.</summary>
    public string? Failure { get; set; }

    /// <summary>The leader's term and the time at which the job was submitted.</summary>
    public (long Term, TimeSpan At) Begun { get; set; }

    /// <summary>Whether the job was submitted by the leader. It is false for a requested backup, or a final run, on a node that is not the leader.</summary>
    public bool IsByLeader { get; set; }

    /// <summary>Advances the archive's tip from <paramref name="previous"/>.</summary>
    internal abstract class Advance(ArchiveHistory history, ArchivePoint previous) : ArchiveJob
    {
        public override bool IsLong => false;

        public ArchiveHistory History => history;

        public ArchivePoint Previous => previous;

        /// <summary>The new tip. For a run, it is known only when the job is done.</summary>
        public ArchivePoint Last { get; set; }
    }

    /// <summary>Writes committed entries. The digest is the one after the last entry, or 0 if it is not known.</summary>
    internal sealed class Run(ArchiveHistory history, ArchivePoint previous, List<Entry> entries, ulong digest) : Advance(history, previous)
    {
        public List<Entry> Entries => entries;

        public ulong Digest => digest;

        public long LastIndex { get; } = previous.Index + entries.Count;

        public LoggedRun Written { get; set; }
    }

    /// <summary>Records that entries were dropped before they were archived.</summary>
    internal sealed class Gap(ArchiveHistory history, ArchivePoint previous) : Advance(history, previous);

    /// <summary>Writes a full backup, and disposes of the capture.</summary>
    internal sealed class Full(ArchiveHistory history, ArchivePoint point, SnapshotCapture capture) : ArchiveJob
    {
        public ArchiveHistory History => history;

        public ArchivePoint Point => point;

        public SnapshotCapture Capture => capture;

        public long Bytes { get; set; }
    }

    /// <summary>
    /// Merges consecutive files into one file of a higher tier (merge level), unless the only source already is such a file. It then reads that file back,
    /// and deletes the files that it replaces.
    /// </summary>
    internal sealed class Merge(ArchiveHistory history, IReadOnlyList<LoggedRun> sources, int tier, IReadOnlyList<LoggedRun> replaced) : ArchiveJob
    {
        public ArchiveHistory History => history;

        public IReadOnlyList<LoggedRun> Sources => sources;

        public int Tier => tier;

        public IReadOnlyList<LoggedRun> Replaced => replaced;

        /// <summary>The merged file. It is set once the file has been read back, even if the deletion then fails.</summary>
        public LoggedRun? Merged { get; set; }

        public bool IsFileMissing { get; set; }

        /// <summary>Whether a source file is corrupted, so that no restore can get past it.</summary>
        public bool IsFileCorrupted { get; set; }
    }

    /// <summary>Lists the files of one cluster, and finds those that no point within the period before <paramref name="now"/> needs.</summary>
    internal sealed class Survey(ulong root, ArchiveTip? tip, ArchivePoint now, TimeSpan period) : ArchiveJob
    {
        public ulong Root => root;

        /// <summary>The tip that the leader believed the archive to have before the listing.</summary>
        public ArchiveTip? Tip => tip;

        /// <summary>The last entry that the leader believed to be restorable, or 0 if there was none.</summary>
        public long RestorableIndex { get; init; }

        /// <summary>The current point. Only its time and its date are used.</summary>
        public ArchivePoint Now => now;

        public TimeSpan Period => period;

        public MonthlyRetention Monthly { get; init; }

        public IReadOnlyList<SurveyedHistory> Histories { get; set; } = [];

        /// <summary>The number of files that were listed.</summary>
        public long Files { get; set; }

        /// <summary>The job that deletes the expired files, or null if none have expired.</summary>
        public Prune? Expired { get; set; }
    }

    /// <summary>Deletes the named files, and then the runs and gaps of some histories, each up to an index.</summary>
    internal sealed class Prune(IReadOnlyList<string> names, IReadOnlyList<(ArchiveHistory History, long LastIndex)> logs) : ArchiveJob
    {
        public IReadOnlyList<string> Names => names;

        public IReadOnlyList<(ArchiveHistory History, long LastIndex)> Logs => logs;

        /// <summary>
        /// The names of the empty marker files that identify the backups which are kept without their log. They are written before that log is deleted.
        /// </summary>
        public IReadOnlyList<string> Marks { get; init; } = [];

        public long Deleted { get; set; }
    }
}

/// <summary>The last entry that the archive has, or has recorded as a gap.</summary>
internal readonly record struct ArchiveTip(ArchiveHistory History, ArchivePoint Point);

/// <summary>What a listing shows of one history.</summary>
/// <param name="Tip">The point at which the history's runs and gaps end, or its first backup if that is later.</param>
/// <param name="RestorableIndex">The last entry that can be restored, or 0 if the history has no full backup.</param>
/// <param name="NewestFull">The point of the newest full backup.</param>
/// <param name="BytesSinceFull">The total size of the runs after that backup, before compression.</param>
/// <param name="RunsSinceFull">The runs after that backup.</param>
internal readonly record struct SurveyedHistory(
    ArchiveTip Tip, long RestorableIndex, ArchivePoint NewestFull, long BytesSinceFull, IReadOnlyList<LoggedRun> RunsSinceFull)
{
    /// <summary>The names of a few files that show which keys the last state needs. Empty if the history has only gaps.</summary>
    public required IReadOnlyList<string> Samples { get; init; }

    /// <summary>Whether the last state needs a key that this node does not have.</summary>
    public bool LacksKey { get; init; }
}
