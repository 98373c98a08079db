using DEngine.Core.Log;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.Archive;

/// <summary>
/// Decides what a leader writes to the archive. Runs of applied entries follow each other from the tip on (B1). Beside them, one long job at a time lists the
/// archive, deletes expired files, or writes a full backup. A deposed leader's jobs may still finish: what they write is true as well.
/// </summary>
internal sealed class ArchiveWriter(RaftNode raft, Applier applier, IArchivePort port, ArchiveOptions options)
{
    /// <summary>Runs of so many times the state's size call for a full backup.</summary>
    private const int RunBytesPerStateByte = 4;

    /// <summary>After a long job has failed, the next waits so many times as long as that one took, so that a failing archive costs the node little.</summary>
    private const int PausePerFailure = 4;

    /// <summary>Measuring the entries that wait walks over them, so it happens only so many times in a run's interval.</summary>
    private const int LooksPerInterval = 50;

    private readonly List<Entry> _entries = [];
    private ArchiveJob? _short;
    private ArchiveJob? _long;
    private TimeSpan _lookAt;
    private TimeSpan _runAt;
    private TimeSpan _longAt;
    private TimeSpan _surveyAt;
    private long _term;
    private bool _isFailing;

    /// <summary>This term's leader has listed the archive, so the four fields below are known.</summary>
    private bool _hasSurveyed;

    /// <summary>The newest full backup, if the runs reach from it to the tip; null: one is needed.</summary>
    private ArchivePoint? _full;
    private long _bytesSinceFull;
    private long _gapEnd;
    private ArchiveJob.Prune? _expired;

    /// <summary>What views had retained on disk when the running backup began; null: none runs, or it has been abandoned.</summary>
    private long? _retainedAtCapture;

    public ArchiveProgress Progress { get; } = new();

    /// <summary>Null: the node has no key-value store.</summary>
    public required IStore? Store { private get; init; }

    /// <summary>Null: the node has no named state machines.</summary>
    public required MachineKeeper? Machines { private get; init; }

    /// <summary>Captures the applied state for a backup.</summary>
    public required Func<SnapshotCapture> Capture { private get; init; }

    /// <summary>The distance of the entries whose digests the applier remembers longest.</summary>
    public required int DigestSpacing { private get; init; }

    /// <summary>Gaps that this node has recorded.</summary>
    public long Gaps { get; private set; }

    /// <summary>Jobs of this node that have failed.</summary>
    public long Failures { get; private set; }

    /// <summary>A restore keeps the commands to state machines in memory, so a cluster that has any takes its backups sooner.</summary>
    private long BytesBetweenFullsMin => options.BytesBetweenFullsMin / (Machines is { Set.Replicas.IsEmpty: false } ? 16 : 1);

    private bool IsWriting => raft.IsLeader && raft.Term == _term;

    /// <summary>The leader's first entry names its branch, so the applied entries are then of the log's present history.</summary>
    private bool MayWrite => raft.IsLeader && applier.Applied.Term == raft.Term && applier.Level >= FeatureLevel.Fourth && applier.DateMs != 0 && History.IsFormed;

    private HistoryId History => raft.MembershipAt(applier.AppliedIndex).History;

    private ArchivePoint Applied => new(applier.Applied, applier.Time, applier.DateMs, applier.Digest);

    /// <summary>Begins the jobs that are due.</summary>
    /// <returns>Whether this node is the one that writes the archive.</returns>
    public bool Tick(bool isTrusted, TimeSpan now)
    {
        AbandonFullIfInTheWay();
        if (!isTrusted || !MayWrite) return false;
        if (_term != raft.Term) BeginTerm(now);
        if (_short is null && now >= _lookAt && Progress.Tip is { } tip) Advance(tip, now);
        if (_long is null && now >= _longAt) BeginLongJob(now);
        return true;
    }

    /// <summary>Has the waiting entries written without waiting for the interval, for a node that is about to stop.</summary>
    /// <returns>Whether waiting can still bring an entry up to that index into the archive.</returns>
    public bool Hurry(long index, TimeSpan now)
    {
        _runAt = _lookAt = now;
        return MayWrite && Progress.RestorableIndex < index;
    }

    public void OnDone(ArchiveJob job, TimeSpan now)
    {
        if (job.IsLong) (_long, _retainedAtCapture) = (null, null);
        else _short = null;
        if (job is ArchiveJob.Run) _entries.Clear();
        if (job.Failure is not null) Failures++;
        if (!IsWriting || job.Begun.Term != _term) return;
        if (job is { Failure: null } and (ArchiveJob.Advance or ArchiveJob.Full)) _isFailing = false;
        if (job.Failure is not null) OnFailed(job, now);
        else if (job is ArchiveJob.Advance advance) OnAdvanced(advance, now);
        else if (job is ArchiveJob.Full full) OnFullWritten(full, now);
        else if (job is ArchiveJob.Survey survey) OnSurveyed(survey, now);
    }

    private void BeginTerm(TimeSpan now)
    {
        (_term, _hasSurveyed, _full, _gapEnd, _expired) = (raft.Term, false, null, 0, null);
        _lookAt = _runAt = _longAt = _surveyAt = now;
        if (Progress.Tip is { } told && IsForeign(told.Point)) (Progress.Tip, Progress.RestorableIndex) = (null, 0);
    }

    private void Advance(ArchiveTip tip, TimeSpan now)
    {
        _lookAt = now + (options.RunIntervalOnShortDisk / LooksPerInterval);
        if (raft.IsRoomShort && _runAt > now + options.RunIntervalOnShortDisk) _runAt = now + options.RunIntervalOnShortDisk;
        RaftLog log = raft.Log;
        long first = tip.Point.Index + 1;
        if (first > applier.AppliedIndex) return;
        if (first < log.FirstIndex)
        {
            // The listing may show that the last leader came further than it has told.
            if (_hasSurveyed) Submit(new ArchiveJob.Gap(tip.History, tip.Point) { Last = Applied }, now);
            return;
        }

        long last = first - 1 + log.CountFitting(first, (int)(applier.AppliedIndex - tip.Point.Index), options.RunBytesMax, out long bytes);
        bool isCut = last < applier.AppliedIndex;
        if (now < _runAt && !isCut && bytes < options.RunBytesMax / 2) return;
        if (isCut && last - (last % DigestSpacing) >= first) last -= last % DigestSpacing;
        log.Range(first, (int)(last - tip.Point.Index), out ReadOnlySpan<Entry> front, out ReadOnlySpan<Entry> back);
        _entries.AddRange(front);
        _entries.AddRange(back);
        _runAt = isCut ? now : now + options.RunInterval;
        Submit(new ArchiveJob.Run(tip.History, tip.Point, _entries, applier.TryGetDigest(last, out ulong digest) ? digest : 0), now);
    }

    private void BeginLongJob(TimeSpan now)
    {
        if (now >= _surveyAt)
        {
            TimeSpan time = raft.ClusterTimeAt(now);
            ArchivePoint present = Applied with { Time = time, DateMs = applier.Date!.Value.DateMsAt(time) };
            Submit(new ArchiveJob.Survey(History.Root, Progress.Tip, present, options.Period) { RestorableIndex = Progress.RestorableIndex }, now);
        }
        else if (_expired is not null)
        {
            // Before a backup, which may need the space.
            Submit(_expired, now);
            _expired = null;
        }
        else if (Progress.Tip is { } tip && IsFullDue() && applier.CanCapture)
        {
            _retainedAtCapture = Store?.Views.RetiredDiskBytes;
            SnapshotCapture capture = Capture();
            capture.ArchivedMembers = raft.MembershipAt(applier.AppliedIndex);
            Submit(new ArchiveJob.Full(tip.History, Applied, capture), now);
        }
    }

    /// <summary>An idle cluster takes none: its last backup still has its state. Elapsed time pauses while a cluster is down, and the date may step back, so either counts.</summary>
    private bool IsFullDue() => _full is not { } full || (applier.AppliedIndex > full.Index
        && (applier.Time - full.Time >= options.FullInterval || applier.DateMs - full.DateMs >= options.FullInterval.TotalMilliseconds
            || _bytesSinceFull > Math.Max(BytesBetweenFullsMin, RunBytesPerStateByte * (raft.StateBytes + (Machines?.LargestBytes ?? 0)))));

    /// <summary>A backup keeps the pages that die while it is written. A slow archive must not fill the node's disk with them (B3).</summary>
    private void AbandonFullIfInTheWay()
    {
        if (_long is not ArchiveJob.Full full || !raft.IsRoomShort || !(Store?.Views.RetiredDiskBytes > _retainedAtCapture)) return;
        _retainedAtCapture = null;
        port.Abandon(full);
    }

    private void Submit(ArchiveJob job, TimeSpan now)
    {
        job.Begun = (_term, now);
        if (job.IsLong) _long = job;
        else _short = job;
        port.Submit(job);
    }

    private void OnFailed(ArchiveJob job, TimeSpan now)
    {
        // A listing costs the node nothing, and runs may be waiting for it.
        if (job is ArchiveJob.Full) _longAt = now + options.Pause + ((now - job.Begun.At) * PausePerFailure);
        else if (job.IsLong) _longAt = now + options.Pause;
        else _lookAt = _runAt = now + options.Pause;

        // Whatever has made a write fail may have taken files along. One listing for each series of failures finds that out.
        if (job is not (ArchiveJob.Advance or ArchiveJob.Full) || _isFailing) return;
        (_isFailing, _surveyAt) = (true, now);
    }

    private void OnAdvanced(ArchiveJob.Advance job, TimeSpan now)
    {
        if (Progress.Tip is not { } tip || tip.History != job.History || tip.Point.Index >= job.Last.Index) return;
        Progress.Tip = tip with { Point = job.Last };
        _lookAt = now;
        if (job is ArchiveJob.Run run) _bytesSinceFull += run.Bytes;
        else (_gapEnd, Gaps) = (job.Last.Index, Gaps + 1);
        if (_full?.Index < _gapEnd) _full = null;
        if (_full is not null) OnRestorable(job.Last.Index);
    }

    private void OnFullWritten(ArchiveJob.Full job, TimeSpan now)
    {
        OnRestorable(job.Point.Index);
        if (job.Point.Index < _gapEnd) return;
        (_full, _bytesSinceFull) = (job.Point, 0);
        OnRestorable(Progress.Tip!.Value.Point.Index);

        // Older files may have become needless, and they take space until they are deleted.
        if (options.Period != TimeSpan.Zero && _surveyAt > now + options.RunInterval) _surveyAt = now + options.RunInterval;
    }

    private void OnSurveyed(ArchiveJob.Survey job, TimeSpan now)
    {
        (_hasSurveyed, _surveyAt, _expired) = (true, now + options.SurveyInterval, job.Expired);
        SurveyedHistory? found = null;
        foreach (SurveyedHistory listed in job.Histories)
        {
            bool isOwn = Progress.Tip is { } known ? listed.Tip.History == known.History : listed.Tip.History.IsOf(History) && IsInLog(listed.Tip.Point);
            if (isOwn && !(found?.Tip.Point.Index >= listed.Tip.Point.Index)) found = listed;
        }

        if (found is { } other && IsForeign(other.Tip.Point)) (found, Progress.Tip) = (null, null);
        if (found is { } own && !(Progress.Tip?.Point.Index >= own.Tip.Point.Index)) Progress.Tip = own.Tip;

        // Only a log that provably continues a folder may add to it (B2). A node that was put back to an older image of its disk must not.
        Progress.Tip ??= new ArchiveTip(new ArchiveHistory(History.Root, History.Branch, (uint)applier.Digest), Applied);

        // Runs that were written during the listing may be missing from it. If it shows a hole among them, the price is one needless backup.
        bool isWhole = found?.RestorableIndex >= Math.Max(_gapEnd, Math.Max(job.Tip?.Point.Index ?? 0, found?.Tip.Point.Index ?? 0));
        (_full, _bytesSinceFull) = isWhole ? (found!.Value.NewestFull, found.Value.BytesSinceFull) : default((ArchivePoint?, long));
        Progress.RestorableIndex = Math.Max(isWhole ? Progress.Tip.Value.Point.Index : 0, found?.RestorableIndex ?? 0);
    }

    private void OnRestorable(long index) => Progress.RestorableIndex = Math.Max(Progress.RestorableIndex, index);

    private bool IsInLog(in ArchivePoint point) => point.Index <= applier.AppliedIndex && raft.Log.Contains(point.Position)
        && (point.Digest == 0 || !applier.TryGetDigest(point.Index, out ulong digest) || digest == point.Digest);

    /// <summary>Whether this log is known to differ at a point. Of an entry before its base it knows only that the term cannot be higher.</summary>
    private bool IsForeign(in ArchivePoint point) => point.Index >= raft.Log.Base.Index ? !IsInLog(point) : point.Position.Term > raft.Log.Base.Term;
}
