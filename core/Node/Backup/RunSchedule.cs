using DEngine.Core.Log;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Archive;

/// <summary>Decides when the next run begins, and cuts it from the log.</summary>
/// <param name="raft">Has the log.</param>
/// <param name="applier">Only applied entries are archived.</param>
/// <param name="options">The intervals and the size.</param>
/// <param name="digestSpacing">The distance of the entries whose digests the applier remembers longest.</param>
internal sealed class RunSchedule(RaftNode raft, Applier applier, ArchiveOptions options, int digestSpacing)
{
    /// <summary>Measuring the entries that wait walks over them, so it happens only so many times in a run's interval.</summary>
    private const int LooksPerInterval = 50;

    private readonly List<Entry> _entries = [];
    private TimeSpan _lookAt;
    private TimeSpan _runAt;
    private TimeSpan _idleRunAt;

    /// <summary>The next run begins at this instant, whatever the intervals say.</summary>
    public void RunAt(TimeSpan instant) => _lookAt = _runAt = _idleRunAt = instant;

    public void LookAt(TimeSpan instant) => _lookAt = instant;

    /// <summary>Whether it is time to look at the waiting entries again.</summary>
    public bool TryLook(TimeSpan now)
    {
        if (now < _lookAt) return false;
        _lookAt = now + (options.RunIntervalOnShortDisk / LooksPerInterval);
        if (raft.IsRoomShort && _runAt > now + options.RunIntervalOnShortDisk) _runAt = now + options.RunIntervalOnShortDisk;
        return true;
    }

    /// <param name="tip">The log has the entries behind it, and one of them at least is applied.</param>
    /// <param name="isIdle">Those entries only record elapsed time.</param>
    /// <param name="now">The instant of the pass.</param>
    /// <returns>Null: no run is due. The run's entries stay valid until <see cref="OnRunEnded"/>.</returns>
    public ArchiveJob.Run? Cut(ArchiveTip tip, bool isIdle, TimeSpan now)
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
