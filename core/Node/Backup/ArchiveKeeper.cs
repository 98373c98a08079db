using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Archive;

/// <summary>
/// Every node's part in the archive. It knows how far the archive reaches, keeps the later entries in the log within a bound (B3), and says how old the last
/// restorable point is. While the node leads, its <see cref="ArchiveWriter"/> adds to the archive, and the followers are told.
/// </summary>
internal sealed class ArchiveKeeper(RaftNode raft, ArchiveWriter writer, MessageSender sender, ArchiveOptions options, SnapshotPolicy policy, TimeSpan startedAt)
{
    private readonly ArchiveProgress _progress = writer.Progress;

    /// <summary>All that was applied before this instant can be restored. Until the node knows better, that is its start.</summary>
    private TimeSpan _restorableAt = startedAt;

    /// <summary>The entry by whose stamp the age is measured; null: none waits, or none is known.</summary>
    private (long Index, TimeSpan Stamp)? _waiting;

    /// <summary>The last write when the archive last had all writes, and the idle entries that followed it.</summary>
    private (long WriteIndex, long AppliedIndex) _idle;

    /// <summary>Since when the archive alone keeps entries in the log; null: it keeps none.</summary>
    private TimeSpan? _holdingSince;
    private ArchiveNotice _told;
    private TimeSpan _tellAgainAt;

    public ArchiveWriter Writer => writer;

    /// <summary>The age of the oldest write that cannot be restored yet; zero: all can.</summary>
    public TimeSpan Age { get; private set; }

    /// <inheritdoc cref="ArchiveProgress.RestorableIndex"/>
    public long RestorableIndex => _progress.RestorableIndex;

    /// <summary>As of the last pass: the last write, if the archive is not known to have it and no other node leads; else 0.</summary>
    public long UnarchivedIndex { get; private set; }

    public void OnNotice(NodeId from, in ArchiveNotice notice)
    {
        if (notice.Term != raft.Term || from != raft.Leader || raft.IsLeader) return;
        (_progress.Tip, _progress.RestorableIndex) = (new ArchiveTip(notice.History, notice.Tip), notice.RestorableIndex);
    }

    public void OnDone(ArchiveJob job, TimeSpan now) => writer.OnDone(job, now);

    /// <summary>At the end of each pass. Heartbeats cause enough passes, so it has no deadline of its own.</summary>
    /// <param name="appliedIndex">The node's.</param>
    /// <param name="isTrusted">The node has the data, and no other node is known to differ from it.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Tick(long appliedIndex, bool isTrusted, TimeSpan now)
    {
        // After an accepted loss the same indexes stand for other entries.
        if (_progress.Tip is { } known && !known.History.IsOf(raft.MembershipAt(appliedIndex).History)) (_progress.Tip, _progress.RestorableIndex) = (null, 0);
        if (writer.Tick(isTrusted, now) && _progress.Tip is { } tip) Tell(new ArchiveNotice(raft.Term, tip.History, tip.Point, RestorableIndex), now);
        long lastWrite = writer.LastWrite.Index;
        UnarchivedIndex = RestorableIndex < lastWrite && writer.IsResponsible ? lastWrite : 0;
        if (RestorableIndex >= lastWrite) (_restorableAt, _waiting, _idle) = (now, null, (lastWrite, appliedIndex));
        else if (RestorableIndex > 0) DateOldestWrite(now);
        Age = now > _restorableAt ? now - _restorableAt : TimeSpan.Zero;
    }

    /// <summary>The last entry that may leave the log, if a snapshot covers it.</summary>
    public long DroppableThrough(long appliedIndex, TimeSpan now)
    {
        // The archive begins at feature level 0.4, so it will never want an earlier entry.
        if (raft.MembershipAt(appliedIndex).Level < FeatureLevel.Fourth) return appliedIndex;

        // The tip's own entry stays, because a start takes the first entry on disk as the log's base.
        long through = Math.Min(appliedIndex, (_progress.Tip?.Point.Index ?? 0) - 1);
        RaftLog log = raft.Log;
        if (raft.LacksData || through > log.Base.Index)
        {
            _holdingSince = null;
            return raft.LacksData ? appliedIndex : through;
        }

        // A disk that is short of space, or damaged, waits only as long as a working archive needs for its next run. It does not wait at all once a gap is certain.
        _holdingSince ??= now;
        bool isDiskWaiting = raft.IsRoomShort || raft.DropDue > log.Base.Index;
        bool hasWaited = now - _holdingSince > 2 * options.RunIntervalOnShortDisk || _progress.Tip?.Point.Index < log.Base.Index;
        return log.Bytes > policy.LogBytesMax || (isDiskWaiting && hasWaited) ? appliedIndex : through;
    }

    /// <summary>
    /// A node that catches up follows the stamps of old entries, so for a while its cluster time is too early, and a short disk may drop the entry meanwhile.
    /// So the stamp is remembered, and the age falls only when the archive has come further.
    /// </summary>
    private void DateOldestWrite(TimeSpan now)
    {
        RaftLog log = raft.Log;
        long oldest = Math.Max(RestorableIndex, RestorableIndex >= _idle.WriteIndex ? _idle.AppliedIndex : 0) + 1;
        if (oldest >= log.FirstIndex && oldest != _waiting?.Index) (_restorableAt, _waiting) = (now, (oldest, log[oldest].Stamp.Time));

        // An entry that left the log before it was dated is at least as old as the first one that is left.
        if (oldest < log.FirstIndex && log.FirstIndex <= log.LastIndex && !(_waiting?.Index <= log.FirstIndex))
            _waiting = (log.FirstIndex, log[log.FirstIndex].Stamp.Time);
        if (now - (raft.ClusterTimeAt(now) - _waiting?.Stamp) is { } writtenAt && writtenAt < _restorableAt) _restorableAt = writtenAt;
    }

    private void Tell(in ArchiveNotice notice, TimeSpan now)
    {
        if (notice == _told && now < _tellAgainAt) return;
        (_told, _tellAgainAt) = (notice, now + options.Pause);
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id != raft.Id && !member.IsWitness) sender.Send(member.Id, notice);
        }
    }
}

/// <summary>How far the archive reaches, as this node has written it or has been told.</summary>
internal sealed class ArchiveProgress
{
    /// <summary>Null: not known.</summary>
    public ArchiveTip? Tip { get; set; }

    /// <summary>The last entry that can be restored; 0: none is known.</summary>
    public long RestorableIndex { get; set; }
}
