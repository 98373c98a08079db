using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Archive;

/// <summary>
/// Manages the archive on every node. It tracks how far the archive reaches, keeps the later entries in the log up to a limit (B3), and reports the age of the
/// last restorable point. While the node is the leader, its <see cref="ArchiveWriter"/> adds to the archive, and the followers are notified of the progress.
/// </summary>
internal sealed class ArchiveManager(
    RaftNode raft, ArchiveWriter writer, MessageSender sender, ArchiveOptions options, SnapshotPolicy policy, TimeSpan startedAt)
{
    private readonly ArchiveProgress _progress = writer.Progress;

    /// <summary>Everything that was applied before this time can be restored. It is initially the node's startup time.</summary>
    private TimeSpan _restorableAt = startedAt;

    /// <summary>The entry whose timestamp determines the age of the oldest unrestorable write, or null if there is no such write or none is known.</summary>
    private (long Index, TimeSpan Stamp)? _waiting;

    /// <summary>
    /// The index of the last write and the applied index, as of the last time that the archive had all writes. The entries between the two are not writes, so
    /// they do not count toward the age.
    /// </summary>
    private (long WriteIndex, long AppliedIndex) _idle;

    /// <summary>The time since which only the archive has been keeping entries in the log, or null if it keeps none.</summary>
    private TimeSpan? _holdingSince;
    private ArchiveNotice _lastNotice;
    private TimeSpan _resendAt;

    public ArchiveWriter Writer => writer;

    /// <summary>The age of the oldest write that cannot be restored yet, or zero if all writes can.</summary>
    public TimeSpan Age { get; private set; }

    /// <inheritdoc cref="ArchiveProgress.RestorableIndex"/>
    public long RestorableIndex => _progress.RestorableIndex;

    /// <summary>
    /// The index of the last write if the archive is not known to have it and no other node is the leader, and otherwise 0. It is updated in each pass.
    /// </summary>
    public long UnarchivedIndex { get; private set; }

    public void OnNotice(NodeId from, in ArchiveNotice notice)
    {
        if (notice.Term != raft.Term || from != raft.Leader || raft.IsLeader) return;
        (_progress.Tip, _progress.RestorableIndex) = (new ArchiveTip(notice.History, notice.Tip), notice.RestorableIndex);
    }

    public void OnDone(ArchiveJob job, TimeSpan now) => writer.OnDone(job, now);

    /// <summary>Updates the archive's progress. Call it at the end of each pass. Heartbeats cause enough passes, so it needs no deadline of its own.</summary>
    /// <param name="appliedIndex">The node's applied index.</param>
    /// <param name="isTrusted">Whether the node has the data, and no other node is known to differ from it.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(long appliedIndex, bool isTrusted, TimeSpan now)
    {
        // After an accepted data loss, the same indexes refer to different entries.
        if (_progress.Tip is { } known && !known.History.IsOf(raft.MembershipAt(appliedIndex).History)) (_progress.Tip, _progress.RestorableIndex) = (null, 0);
        if (writer.Tick(isTrusted, now) && _progress.Tip is { } tip) SendNotice(new ArchiveNotice(raft.Term, tip.History, tip.Point, RestorableIndex), now);
        long lastWrite = writer.LastWrite.Index;
        UnarchivedIndex = RestorableIndex < lastWrite && writer.IsResponsible ? lastWrite : 0;
        if (RestorableIndex >= lastWrite) (_restorableAt, _waiting, _idle) = (now, null, (lastWrite, appliedIndex));
        else if (RestorableIndex > 0) EstimateOldestWriteTime(now);
        Age = now > _restorableAt ? now - _restorableAt : TimeSpan.Zero;
    }

    /// <summary>Returns the index of the last entry that may be dropped from the log, provided that a snapshot covers it.</summary>
    public long DroppableThrough(long appliedIndex, TimeSpan now)
    {
        // Archiving begins at feature level 0.4, so the archive never needs an earlier entry.
        if (!EntryRules.Of(raft.MembershipAt(appliedIndex).Level).HasDates) return appliedIndex;

        // The last archived entry (the tip) is kept, because startup uses the first entry on disk as the log's base.
        long through = Math.Min(appliedIndex, (_progress.Tip?.Point.Index ?? 0) - 1);
        RaftLog log = raft.Log;
        if (raft.LacksData || through > log.Base.Index)
        {
            _holdingSince = null;
            return raft.LacksData ? appliedIndex : through;
        }

        // If the disk is low on space or corrupted, the node keeps the entries only as long as a working archive needs to write its next batch. It does
        // not wait at all if the log has already dropped entries that the archive lacks.
        _holdingSince ??= now;
        bool isDiskWaiting = raft.IsRoomShort || raft.DropDue > log.Base.Index;
        bool hasWaited = now - _holdingSince > 2 * options.RunIntervalOnShortDisk || _progress.Tip?.Point.Index < log.Base.Index;
        return log.Bytes > policy.LogBytesMax || (isDiskWaiting && hasWaited) ? appliedIndex : through;
    }

    /// <summary>
    /// Estimates when the oldest unrestorable write was made. A node that is catching up follows the timestamps of old entries, so its cluster time is too
    /// early for a while, and a low disk may drop the entry in the meantime. The timestamp is therefore remembered, and the age decreases only when the archive
    /// has made progress.
    /// </summary>
    private void EstimateOldestWriteTime(TimeSpan now)
    {
        RaftLog log = raft.Log;
        long oldest = Math.Max(RestorableIndex, RestorableIndex >= _idle.WriteIndex ? _idle.AppliedIndex : 0) + 1;
        if (oldest >= log.FirstIndex && oldest != _waiting?.Index) (_restorableAt, _waiting) = (now, (oldest, log[oldest].Stamp.Time));

        // An entry that left the log before its timestamp was read is at least as old as the first remaining entry.
        if (oldest < log.FirstIndex && log.FirstIndex <= log.LastIndex && !(_waiting?.Index <= log.FirstIndex))
            _waiting = (log.FirstIndex, log[log.FirstIndex].Stamp.Time);
        if (now - (raft.ClusterTimeAt(now) - _waiting?.Stamp) is { } writtenAt && writtenAt < _restorableAt) _restorableAt = writtenAt;
    }

    private void SendNotice(in ArchiveNotice notice, TimeSpan now)
    {
        if (notice == _lastNotice && now < _resendAt) return;
        (_lastNotice, _resendAt) = (notice, now + options.Pause);
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id != raft.Id && !member.IsWitness) sender.Send(member.Id, notice);
        }
    }
}

/// <summary>How far the archive reaches, according to this node's own writes or the leader's notices.</summary>
internal sealed class ArchiveProgress
{
    /// <summary>The archive's tip, or null if it is not known.</summary>
    public ArchiveTip? Tip { get; set; }

    /// <summary>The last entry that can be restored, or 0 if none is known.</summary>
    public long RestorableIndex { get; set; }
}
