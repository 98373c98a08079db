using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Archive;

/// <summary>Decides when the next run (a batch of entries for the archive) begins, and takes its entries from the log.</summary>
/// <param name="raft">Provides the log.</param>
/// <param name="applier">Provides the applied index. Only applied entries are archived.</param>
/// <param name="options">Provides the intervals and the size limit.</param>
/// <param name="digestSpacing">The distance between the entries whose digests the applier remembers longest.</param>
internal sealed class RunSchedule(RaftNode raft, Applier applier, ArchiveOptions options, int digestSpacing)
{
    /// <summary>The number of times per run interval that the waiting entries are measured. It is limited because measuring traverses them.</summary>
    private const int ChecksPerInterval = 50;

    private readonly List<Entry> _entries = [];
    private TimeSpan _nextCheckAt;
    private TimeSpan _runAt;
    private TimeSpan _idleRunAt;

    /// <summary>Schedules the next run for a given time, regardless of the intervals.</summary>
    public void RunAt(TimeSpan instant) => _nextCheckAt = _runAt = _idleRunAt = instant;

    public void ScheduleCheck(TimeSpan instant) => _nextCheckAt = instant;

    /// <summary>Returns whether it is time to examine the waiting entries again.</summary>
    public bool TryBeginCheck(TimeSpan now)
    {
        if (now < _nextCheckAt) return false;
        _nextCheckAt = now + (options.RunIntervalOnShortDisk / ChecksPerInterval);
        if (raft.IsRoomShort && _runAt > now + options.RunIntervalOnShortDisk) _runAt = now + options.RunIntervalOnShortDisk;
        return true;
    }

    /// <param name="tip">The last archived entry. The log must contain the entries after it, and at least one of them must be applied.</param>
    /// <param name="isIdle">Whether those entries only record elapsed time.</param>
    /// <param name="now">The time of the pass.</param>
    /// <returns>The run, or null if none is due. The run's entries stay valid until <see cref="OnRunEnded"/>.</returns>
    public ArchiveJob.Run? TakeRunIfDue(ArchiveTip tip, bool isIdle, TimeSpan now)
    {
        RaftLog log = raft.Log;
        long first = tip.Point.Index + 1;
        long last = first - 1 + log.CountFitting(first, (int)(applier.AppliedIndex - tip.Point.Index), options.RunBytesMax, out long bytes);
        bool isCut = last < applier.AppliedIndex;
        bool isEarly = now < _runAt || (isIdle && now < _idleRunAt && !raft.IsRoomShort && raft.DropDue <= log.Base.Index);
        if (isEarly && !isCut && bytes < options.RunBytesMax / 2) return null;
        if (isCut && last - (last % digestSpacing) >= first) last -= last % digestSpacing;
        log.Range(first, (int)(last - tip.Point.Index), out ReadOnlySpan<Entry> front, out ReadOnlySpan<Entry> back);
        _entries.AddRange(front);
        _entries.AddRange(back);
        (_runAt, _idleRunAt) = isCut ? (now, now) : (now + options.RunInterval, now + options.IdleRunInterval);
        return new ArchiveJob.Run(tip.History, tip.Point, _entries, applier.TryGetDigest(last, out ulong digest) ? digest : 0);
    }

    public void OnRunEnded() => _entries.Clear();
}
