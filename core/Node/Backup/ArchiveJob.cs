using DEngine.Core.Snapshots;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Log;

namespace DEngine.Core.Archive;

/// <summary>Where a node leaves work on the archive. Called on the loop; must not block.</summary>
internal interface IArchivePort
{
    /// <summary>The job comes back through <see cref="ArchiveKeeper.OnDone"/>. At most one long job and one other are under way, and they run side by side.</summary>
    void Submit(ArchiveJob job);

    /// <summary>Releases the capture of a backup that is under way, even if the archive hangs. The job then fails.</summary>
    void Abandon(ArchiveJob.Full job);
}

/// <summary>Work on the archive, which the loop hands to another thread. That thread fills in the outcome.</summary>
internal abstract class ArchiveJob
{
    /// <summary>Runs must not wait for a long job.</summary>
    public virtual bool IsLong => true;

    /// <summary>Why the job was not done, for people; null: it was done.</summary>
    public string? Failure { get; set; }

    /// <summary>The leader's term, and the instant, in which it was handed over.</summary>
    public (long Term, TimeSpan At) Begun { get; set; }

    /// <summary>False for a requested backup, or a last run, of a node that does not lead.</summary>
    public bool IsByLeader { get; set; }

    /// <summary>Moves the archive's tip on from <paramref name="previous"/>.</summary>
    internal abstract class Advance(ArchiveHistory history, ArchivePoint previous) : ArchiveJob
    {
        public override bool IsLong => false;

        public ArchiveHistory History => history;

        public ArchivePoint Previous => previous;

        /// <summary>The new tip. A run knows it when it is done.</summary>
        public ArchivePoint Last { get; set; }
    }

    /// <summary>Writes committed entries. The digest is that after the last of them, or 0.</summary>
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

    /// <summary>Writes consecutive files as one of a higher tier, unless the only source is such a file. It reads that back, and deletes the replaced files.</summary>
    internal sealed class Merge(ArchiveHistory history, IReadOnlyList<LoggedRun> sources, int tier, IReadOnlyList<LoggedRun> replaced) : ArchiveJob
    {
        public ArchiveHistory History => history;

        public IReadOnlyList<LoggedRun> Sources => sources;

        public int Tier => tier;

        public IReadOnlyList<LoggedRun> Replaced => replaced;

        /// <summary>Set when it has been read back, also if the deletion then fails.</summary>
        public LoggedRun? Merged { get; set; }

        public bool IsFileMissing { get; set; }

        /// <summary>A source is not as it was written, so no restore gets past it.</summary>
        public bool IsFileDamaged { get; set; }
    }

    /// <summary>Lists the files of one cluster, and finds those that no point within the period before <paramref name="now"/> needs.</summary>
    internal sealed class Survey(ulong root, ArchiveTip? tip, ArchivePoint now, TimeSpan period) : ArchiveJob
    {
        public ulong Root => root;

        /// <summary>How far the leader believed the archive to reach before the listing.</summary>
        public ArchiveTip? Tip => tip;

        /// <summary>The last entry that the leader believed to be restorable; 0: none.</summary>
        public long RestorableIndex { get; init; }

        /// <summary>Only its time and its date count.</summary>
        public ArchivePoint Now => now;

        public TimeSpan Period => period;

        public MonthlyRetention Monthly { get; init; }

        public IReadOnlyList<SurveyedHistory> Histories { get; set; } = [];

        /// <summary>How many were listed.</summary>
        public long Files { get; set; }

        /// <summary>The job that deletes what has expired; null: nothing has.</summary>
        public Prune? Expired { get; set; }
    }

    /// <summary>Deletes the named files, and then the runs and gaps of some histories, each up to an index.</summary>
    internal sealed class Prune(IReadOnlyList<string> names, IReadOnlyList<(ArchiveHistory History, long LastIndex)> logs) : ArchiveJob
    {
        public IReadOnlyList<string> Names => names;

        public IReadOnlyList<(ArchiveHistory History, long LastIndex)> Logs => logs;

        /// <summary>The empty files that say which backups stay without their log. They are written before that log is deleted.</summary>
        public IReadOnlyList<string> Marks { get; init; } = [];

        public long Deleted { get; set; }
    }
}

/// <summary>The last entry that the archive has, or has recorded as a gap.</summary>
internal readonly record struct ArchiveTip(ArchiveHistory History, ArchivePoint Point);

/// <summary>What a listing shows of one history.</summary>
/// <param name="Tip">Where its runs and gaps end, or its first backup if that is later.</param>
/// <param name="RestorableIndex">The last entry that can be restored; 0: it has no full backup.</param>
/// <param name="NewestFull">The point of that backup.</param>
/// <param name="BytesSinceFull">Of the runs behind it, before compression.</param>
/// <param name="RunsSinceFull">Those runs.</param>
internal readonly record struct SurveyedHistory(
    ArchiveTip Tip, long RestorableIndex, ArchivePoint NewestFull, long BytesSinceFull, IReadOnlyList<LoggedRun> RunsSinceFull)
{
    /// <summary>The names of a few files that show which keys the last state needs. Empty if the history has only gaps.</summary>
    public required IReadOnlyList<string> Samples { get; init; }

    /// <summary>The last state needs a key that this node does not have.</summary>
    public bool LacksKey { get; init; }
}
