using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Archive;

/// <summary>
/// Decides what a node writes to the backup archive. A leader writes runs, which are files of consecutive applied entries. Each run starts at the tip, the
/// last entry that the archive covers (B1). Concurrently, one long job at a time lists the archive, deletes expired files, writes a full backup, or merges
/// runs. Applied entries are correct regardless of which node writes them. A deposed leader's jobs may therefore finish, and any node may write a full
/// backup on request, or its final runs before it stops. The files of one continuous log form a history, which has its own folder.
/// </summary>
internal sealed class ArchiveWriter(RaftNode raft, Applier applier, IArchivePort port, ArchiveOptions options)
{
    /// <summary>
    /// After a full backup has failed, the next one waits this many times as long as the failed one took, so that a failing archive costs the node little.
    /// </summary>
    private const int PausePerFailure = 4;

    private readonly MergePlanner _merges = new(options);
    private ArchiveJob.Advance? _shortJob;
    private ArchiveJob? _longJob;
    private TimeSpan _nextLongJobAt;
    private TimeSpan _surveyAt;

    /// <summary>The earliest time at which a failure may trigger another listing, because a listing of many files takes many calls.</summary>
    private TimeSpan _resurveyAt;
    private TimeSpan _mergeAt;
    private long _term;
    private bool _isTrusted;
    private bool _isLeaving;
    private bool _areRunsFailing;
    private bool _areFullsFailing;

    /// <summary>Whether this leader has listed the archive in its term, so that <see cref="Fulls"/> and the fields below are valid.</summary>
    private bool _hasSurveyed;
    private long _gapEnd;
    private ArchiveJob.Prune? _expired;

    /// <summary>A new history, and the point at which the previous one ends. The gap between them is the new history's first file.</summary>
    private ArchiveTip? _opening;

    /// <summary>The time of the first listing attempt since the last successful listing, or null if there is none.</summary>
    private TimeSpan? _surveyTriedAt;

    /// <summary>The disk space that views retained when the running backup began, or null if no backup is running or it has been abandoned.</summary>
    private long? _retainedAtCapture;

    public ArchiveProgress Progress { get; } = new();

    public LastWrite LastWrite { get; } = new();

    public required RunSchedule Runs { private get; init; }

    public required FullBackupSchedule Fulls { private get; init; }

    /// <summary>The store, or null if the node has no key-value store.</summary>
    public required IStore? Store { private get; init; }

    /// <summary>Captures the applied state for a backup.</summary>
    public required Func<SnapshotCapture> Capture { private get; init; }

    /// <summary>The number of gaps that this node has recorded.</summary>
    public long Gaps { get; private set; }

    /// <summary>
    /// The number of this node's jobs that have failed. A merge counts only if it has found corruption, because the archive is complete without the merge.
    /// </summary>
    public long Failures { get; private set; }

    /// <summary>The status of the long jobs, as of the last pass.</summary>
    public ArchiveJobStatus Duties { get; private set; }

    public bool IsFullDue => IsWriting && Fulls.DueSince is not null;

    /// <summary>Whether a long job is in progress.</summary>
    public bool IsBusy => _longJob is not null;

    /// <summary>Whether this node is responsible for archiving what it has applied, because no other node is known to be the leader.</summary>
    public bool IsResponsible => (raft.IsLeader || raft.Leader.IsNone) && HasDates;

    private bool IsWriting => raft.IsLeader && raft.Term == _term;

    private bool HasDates => applier.DateMs != 0 && History.IsFormed && !applier.LacksData;

    /// <summary>
    /// Whether this node may write to the archive as the leader. The leader's first entry carries the branch ID, which changes with an accepted data loss. Once
    /// that entry is applied, the applied entries therefore belong to the log's current history.
    /// </summary>
    private bool MayWrite => raft.IsLeader && applier.Applied.Term == raft.Term && HasDates;

    /// <summary>The tip, if this node may continue from it without being the archive's writer, and otherwise null.</summary>
    private ArchiveTip? OwnTip => _isTrusted && HasDates && Progress.Tip is { } tip && !DiffersFromLog(tip.Point) ? tip : null;

    private HistoryId History => raft.MembershipAt(applier.AppliedIndex).History;

    private ArchivePoint Applied => new(applier.Applied, applier.Time, applier.DateMs, applier.Digest);

    /// <summary>Begins the jobs that are due.</summary>
    /// <returns>Whether this node is the one that writes the archive.</returns>
    public bool Tick(bool isTrusted, TimeSpan now)
    {
        (_isTrusted, Duties) = (isTrusted, default);
        LastWrite.Follow(raft.Log, applier.AppliedIndex);
        AbandonFullIfDiskIsLow();
        if (!isTrusted || !MayWrite)
        {
            if (_isLeaving && _shortJob is null && IsResponsible && OwnTip is { } known && Runs.TryBeginCheck(now)) Advance(known, mayRecordGap: false, now);
            return false;
        }

        if (_term != raft.Term) BeginTerm(now);
        if (_hasSurveyed) Fulls.Tick(LastWrite.Index, now);
        if (_shortJob is null && (Progress.Tip ?? _opening) is { } tip && Runs.TryBeginCheck(now)) Advance(tip, _hasSurveyed, now);
        if (_longJob is null && now >= _nextLongJobAt) BeginLongJob(now);
        if (_longJob is null && now >= _mergeAt && _hasSurveyed && Progress.Tip is { History: var history }
            && _merges.Plan(history, now) is { } merge)
            Submit(merge, now);
        Duties = new ArchiveJobStatus(Fulls.Newest?.DateMs is { } dateMs ? TimeSpan.FromMilliseconds(Math.Max(0, PresentAt(now).DateMs - dateMs)) : null,
            (now - Fulls.DueSince) ?? default, (now - _surveyTriedAt) ?? default);
        return true;
    }

    /// <summary>Makes the waiting entries be written without waiting for the interval, because the node is about to stop.</summary>
    /// <returns>Whether waiting can still get an entry up to that index into the archive, or complete a backup that a state machine needs.</returns>
    public bool FlushBeforeStop(long index, TimeSpan now)
    {
        _isLeaving = true;
        Runs.RunAt(now);
        if (MayWrite) return Progress.RestorableIndex < index || Fulls.IsNeededByMachines;
        return IsResponsible && OwnTip?.Point.Index is { } tip && tip < index && tip >= raft.Log.Base.Index;
    }

    /// <summary>Begins a full backup that an operator has requested.</summary>
    /// <returns>The job, or null if it cannot begin yet, in which case the caller should try again.</returns>
    public ArchiveJob.Full? TryBeginFull(TimeSpan now)
    {
        _mergeAt = now + options.Pause;
        bool isKnown = !raft.IsLeader || (IsWriting && _hasSurveyed);
        return _longJob is null && isKnown && !applier.IsStoreReleased && OwnTip is { } tip ? BeginFull(tip.History, now) : null;
    }

    /// <summary>Returns whether a job is still in progress.</summary>
    public bool IsInProgress(ArchiveJob job) => job == _longJob || job == _shortJob;

    public void OnDone(ArchiveJob job, TimeSpan now)
    {
        if (job.IsLong) (_longJob, _retainedAtCapture) = (null, null);
        else _shortJob = null;
        if (job is ArchiveJob.Run) Runs.OnRunEnded();
        if (job is { Failure: not null } and not ArchiveJob.Merge { IsFileCorrupted: false }) Failures++;
        if (!IsWriting || job.Begun.Term != _term)
        {
            if (_isLeaving && job is ArchiveJob.Run last) OnLastRun(last, now);
            return;
        }

        if (job is ArchiveJob.Merge merge) OnMerged(merge, now);
        else if (job.Failure is not null) OnFailed(job, now);
        else if (job is ArchiveJob.Advance advance) OnAdvanced(advance, now);
        else if (job is ArchiveJob.Full full) OnFullWritten(full, now);
        else if (job is ArchiveJob.Survey survey) OnSurveyed(survey, now);
    }

    private void BeginTerm(TimeSpan now)
    {
        (_term, _hasSurveyed, _gapEnd, _expired, _opening, _surveyTriedAt) = (raft.Term, false, 0, null, null, null);
        _nextLongJobAt = _surveyAt = now;
        Runs.RunAt(now);
        Fulls.BeginTerm();
        _merges.BeginTerm();
        if (Progress.Tip is { } reportedTip && DiffersFromLog(reportedTip.Point)) (Progress.Tip, Progress.RestorableIndex) = (null, 0);
    }

    private ArchivePoint PresentAt(TimeSpan now)
    {
        TimeSpan time = raft.ClusterTimeAt(now);
        return Applied with { Time = time, DateMs = applier.Date!.Value.DateMsAt(time) };
    }

    /// <param name="tip">The point from which the runs continue.</param>
    /// <param name="mayRecordGap">
    /// Whether a gap may be recorded. That is allowed only after a listing, which may show that the previous leader got further than it reported.
    /// </param>
    /// <param name="now">The time of the pass.</param>
    private void Advance(ArchiveTip tip, bool mayRecordGap, TimeSpan now)
    {
        long index = tip.Point.Index;
        if (index >= applier.AppliedIndex) return;
        if (index < raft.Log.Base.Index)
        {
            if (mayRecordGap) Submit(new ArchiveJob.Gap(tip.History, tip.Point) { Last = Applied }, now);
        }
        else if (Runs.TakeRunIfDue(tip, isIdle: index >= LastWrite.Index && index >= Fulls.Newest?.Index, now) is { } run)
        {
            Submit(run, now);
        }
    }

    private void BeginLongJob(TimeSpan now)
    {
        if (now >= _surveyAt)
        {
            _surveyTriedAt ??= now;
            MonthlyRetention monthly = options.Monthly;
            Submit(new ArchiveJob.Survey(History.Root, Progress.Tip, PresentAt(now), options.Period)
            {
                RestorableIndex = Progress.RestorableIndex,
                Monthly = monthly,
            }, now);
        }
        else if (_expired is not null)
        {
            // Expired files are deleted before a backup is written, because the backup may need the space.
            Submit(_expired, now);
            _expired = null;
        }
        else if (Progress.Tip is { } tip && IsFullDue)
        {
            _ = BeginFull(tip.History, now);
        }
    }

    private ArchiveJob.Full BeginFull(ArchiveHistory history, TimeSpan now)
    {
        _retainedAtCapture = Store?.Views.RetiredDiskBytes;
        SnapshotCapture capture = Capture();
        capture.ArchivedMembers = raft.MembershipAt(applier.AppliedIndex);
        var full = new ArchiveJob.Full(history, Applied, capture);
        Submit(full, now);
        return full;
    }

    /// <summary>
    /// Abandons a running backup that retains pages while the disk is low. A backup keeps the pages that become obsolete while it is written, and a slow
    /// archive must not fill the node's disk with them (B3).
    /// </summary>
    private void AbandonFullIfDiskIsLow()
    {
        if (_longJob is not ArchiveJob.Full full || !raft.IsRoomShort || !(Store?.Views.RetiredDiskBytes > _retainedAtCapture)) return;
        _retainedAtCapture = null;
        port.Abandon(full);
    }

    private void Submit(ArchiveJob job, TimeSpan now)
    {
        (job.Begun, job.IsByLeader) = ((_term, now), IsWriting);
        if (job is ArchiveJob.Advance advance) _shortJob = advance;
        else _longJob = job;
        port.Submit(job);
    }

    private void SurveyBy(TimeSpan instant) => _surveyAt = instant < _surveyAt ? instant : _surveyAt;

    private void OnFailed(ArchiveJob job, TimeSpan now)
    {
        // A listing costs the node nothing, and runs may be waiting for it.
        if (job is ArchiveJob.Full) _nextLongJobAt = now + options.Pause + ((now - job.Begun.At) * PausePerFailure);
        else if (job.IsLong) _nextLongJobAt = now + options.Pause;
        else Runs.RunAt(now + options.Pause);

        // Whatever made a write fail may also have destroyed files. One listing for each series of failures detects that.
        if (job is ArchiveJob.Advance ? !_areRunsFailing : job is ArchiveJob.Full && !_areFullsFailing) SurveyBy(now > _resurveyAt ? now : _resurveyAt);
        _areRunsFailing |= job is ArchiveJob.Advance;
        _areFullsFailing |= job is ArchiveJob.Full;
    }

    private void OnAdvanced(ArchiveJob.Advance job, TimeSpan now)
    {
        _areRunsFailing = false;
        if (job is ArchiveJob.Gap) Gaps++;
        if ((Progress.Tip ?? _opening) is not { } tip || tip.History != job.History || tip.Point.Index >= job.Last.Index) return;
        (Progress.Tip, _opening) = (tip with { Point = job.Last }, null);
        Runs.ScheduleCheck(now);
        if (job is ArchiveJob.Run run)
        {
            Fulls.OnRun(run.Written.Bytes);
            _merges.Add(run.Written);
        }
        else
        {
            _gapEnd = job.Last.Index;
        }

        if (Fulls.Newest?.Index < _gapEnd) Fulls.OnHole();
        if (Fulls.Newest is not null) OnRestorable(job.Last.Index);
    }

    /// <summary>
    /// Handles a final run of a node that is stopping and is not the leader. Such a node has not listed the archive, so it relies on what the last leader has
    /// reported.
    /// </summary>
    private void OnLastRun(ArchiveJob.Run job, TimeSpan now)
    {
        if (job.Failure is not null) Runs.RunAt(now + options.Pause);
        if (job.Failure is not null || Progress.Tip != new ArchiveTip(job.History, job.Previous)) return;
        if (Progress.RestorableIndex >= job.Previous.Index) OnRestorable(job.Last.Index);
        Progress.Tip = new ArchiveTip(job.History, job.Last);
    }

    private void OnFullWritten(ArchiveJob.Full job, TimeSpan now)
    {
        _areFullsFailing = false;
        OnRestorable(job.Point.Index);
        if (job.Point.Index < _gapEnd) return;
        Fulls.OnWritten(job.Point);
        _merges.OnFull(job.Point.Index);
        OnRestorable(Progress.Tip!.Value.Point.Index);

        // Older files may no longer be needed, and they use space until they are deleted.
        if (options.Period != TimeSpan.Zero) SurveyBy(now + options.RunInterval);
    }

    private void OnMerged(ArchiveJob.Merge job, TimeSpan now)
    {
        _merges.OnDone(job, now);
        if (job.IsFileMissing) SurveyBy(now);
        if (job.IsFileCorrupted) Fulls.OnCorrupted(job.Sources[^1].Last.Index);
    }

    private void OnSurveyed(ArchiveJob.Survey job, TimeSpan now)
    {
        (_hasSurveyed, _surveyAt, _surveyTriedAt, _expired) = (true, now + options.SurveyIntervalAfter(job.Histories.Count, job.Files), null, job.Expired);
        _resurveyAt = now + options.ResurveyPauseAfter(job.Files);
        SurveyedHistory? found = FindLongest(
            job, listed => Progress.Tip is { } known ? listed.History == known.History : listed.History.IsOf(History) && IsInLog(listed.Point));
        if (found is { } other && DiffersFromLog(other.Tip.Point)) (found, Progress.Tip) = (null, null);

        // Files that this leader cannot decrypt are treated as missing, so a full backup follows, and no merge reads them.
        if (found is { LacksKey: true } locked) found = locked with { RestorableIndex = 0, RunsSinceFull = [] };

        // The listing may miss any run that this leader wrote while it was in progress. The archive is therefore required to be restorable only up to
        // the tip from before the listing. If the listing shows that another node's runs go further, their end becomes the tip and must be restorable.
        long requiredIndex = Math.Max(_gapEnd, job.Tip?.Point.Index ?? 0);
        if (found is { Tip: var end } && !(Progress.Tip?.Point.Index >= end.Point.Index) && !(Progress.Tip is not null && IsBeingWritten(end)))
            (Progress.Tip, requiredIndex) = (end, Math.Max(requiredIndex, end.Point.Index));
        if (Progress.Tip is null) BeginHistory(job);
        else _opening = null;

        bool isComplete = found?.RestorableIndex >= requiredIndex;
        if (isComplete) Fulls.OnListed(found!.Value.NewestFull, found.Value.BytesSinceFull);
        else Fulls.OnHole();
        _merges.OnListed(found?.RunsSinceFull ?? [], found is null ? long.MaxValue : job.Tip?.Point.Index ?? 0);
        Progress.RestorableIndex = Math.Max(isComplete ? Progress.Tip!.Value.Point.Index : 0, found?.RestorableIndex ?? 0);
    }

    private bool IsBeingWritten(ArchiveTip end) => _shortJob is ArchiveJob.Run run && run.Begun.Term == _term && run.LastIndex == end.Point.Index;

    /// <summary>
    /// Begins a new history, in a new folder. A node may add to an existing folder only if its log provably continues the entries in that folder (B2). That
    /// keeps a node that was reverted to a stale copy of its data directory from mixing different entries into the folder.
    /// </summary>
    private void BeginHistory(ArchiveJob.Survey job)
    {
        if (_opening is not null) return;
        var history = new ArchiveHistory(History.Root, History.Branch, (uint)applier.Digest);

        // The log may have just dropped the end of the previous history. The entries since then are lost, and a gap records that before anything else is
        // written.
        if (FindLongest(job, listed => listed.History.IsOf(History)) is { Tip.Point: var end } && end.Index < raft.Log.Base.Index && !DiffersFromLog(end))
            _opening = new ArchiveTip(history, end);
        else
            Progress.Tip = new ArchiveTip(history, Applied);
    }

    private static SurveyedHistory? FindLongest(ArchiveJob.Survey job, Func<ArchiveTip, bool> isWanted)
    {
        SurveyedHistory? found = null;
        foreach (SurveyedHistory listed in job.Histories)
        {
            if (isWanted(listed.Tip) && !(found?.Tip.Point.Index >= listed.Tip.Point.Index)) found = listed;
        }

        return found;
    }

    private void OnRestorable(long index) => Progress.RestorableIndex = Math.Max(Progress.RestorableIndex, index);

    private bool IsInLog(in ArchivePoint point) => point.Index <= applier.AppliedIndex && raft.Log.Contains(point.Position)
        && (point.Digest == 0 || !applier.TryGetDigest(point.Index, out ulong digest) || digest == point.Digest);

    /// <summary>
    /// Returns whether this log is known to differ from the archive at a point. For an entry before the log's base, it is known only that the term cannot be
    /// higher than the base's.
    /// </summary>
    private bool DiffersFromLog(in ArchivePoint point) => point.Index >= raft.Log.Base.Index ? !IsInLog(point) : point.Position.Term > raft.Log.Base.Term;
}

/// <summary>Describes how well a leader keeps up with its long jobs. On any other node, all values are the defaults.</summary>
/// <param name="FullAge">The age of the newest full backup from which runs lead to the tip, or null if none is known.</param>
/// <param name="FullOverdue">How long a full backup has been overdue.</param>
/// <param name="ListingOverdue">How long the leader has been trying to list the archive.</param>
internal readonly record struct ArchiveJobStatus(TimeSpan? FullAge, TimeSpan FullOverdue, TimeSpan ListingOverdue);
