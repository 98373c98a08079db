using DEngine.Core.Archive;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Archive;

namespace DEngine.Simulation.Archives;

/// <summary>
/// Checks the backup archive during a simulation: which restore points it gains (B1) and loses (B4), what nodes report about it, and which entries they
/// retain for it (B3). <see cref="ArchiveRestoreChecker"/> restores the points at the end. The archive has one folder, called a history, for each continuous
/// log. A history holds full backups, log files (runs), and gaps, which record entries that were dropped before they were archived.
/// </summary>
internal sealed class ArchiveChecker(SimulatedWorld world, RunPlan plan, MemoryArchive archive)
{
    /// <summary>The number of passes that a node may take to drop the entries that exceed its log size limit.</summary>
    private const int ExcessPassesMax = 3;

    private readonly Seen?[] _observations = new Seen?[plan.NodeCount];

    /// <summary>The indexes of the entries that a node was allowed to drop before they were archived.</summary>
    private readonly HashSet<long> _forfeited = [];
    private readonly HashSet<ArchiveHistory> _histories = [];

    /// <summary>
    /// The index ranges that leaders skipped before starting a new archive history, because the entry after the listed log files was allowed to be dropped.
    /// </summary>
    private readonly List<(long FirstIndex, long LastIndex)> _skipped = [];
    private List<RestorableRange> _restorableNow = [];

    /// <summary>The restore points that the archive would have if nothing were ever deleted.</summary>
    private List<RestorableRange> _everRestorable = [];
    private long _lastLogged;
    private long _lastForfeited;

    /// <summary>
    /// Entries up to and including this index need not be archived. Either a leader found no file of its branch at that point, or the entry outlived the
    /// retention period before its log file was written.
    /// </summary>
    private long _archivingRequiredAfter;

    /// <summary>
    /// Records the entries that a restarted node may lack. At startup, a node may find a corrupted log, or a snapshot that the log does not reach, and it then
    /// starts a new log.
    /// </summary>
    public void OnStarted(SimulatedNode node)
    {
        RaftNode raft = node.Node!.Raft;
        if (!node.IsWitness && (node.IsMissingAcknowledgedData || raft.IsRecovering || raft.Log.Base == raft.Snapshot.Last) && raft.Log.Base.Index > 0)
            Forfeit(raft.Log.Base.Index);
    }

    public void OnSubmitted(SimulatedNode node, ArchiveJob job)
    {
        // The checker must know what the current pass has committed before the job is checked.
        Node running = node.Node!;
        world.Checker.Check(node.Position, running);
        Seen seen = ObservationsOf(node);
        if (job is ArchiveJob.Survey) seen.HasFoundBranch = archive.Files.Any(file => file.History.IsOf(running.Raft.Membership.History));
        if (job is ArchiveJob.Survey) seen.LastListed = _lastLogged;

        // A gap begins after the last entry that the leader knows to be archived (its tip). A later log file may have reached the archive without the
        // leader's knowledge, so the entry after the tip is accepted as dropped too, unless a listing has shown the leader that the archive goes further.
        if (job is ArchiveJob.Gap { Previous.Index: var tip } && seen.LastListing.Term == job.Begun.Term
            && tip >= seen.LastListing.LastListed && tip < _lastForfeited)
            _forfeited.Add(tip + 1);
        if (job is ArchiveJob.Prune) ExemptExpiredBacklog();
        if (job is not ArchiveJob.Full full || !_histories.Add(full.History)) return;
        world.Contents.Add(Quantity.ArchiveHistories);
        if (_lastForfeited > seen.LastListed) _skipped.Add((seen.LastListed + 1, full.Point.Index));
    }

    /// <summary>Records that a job's result has reached the node incarnation that submitted it.</summary>
    public void OnJobResult(SimulatedNode node, ArchiveJob job)
    {
        Seen seen = ObservationsOf(node);
        if (job is ArchiveJob.Survey { Failure: null }) seen.LastListing = (job.Begun.Term, seen.LastListed);
    }

    /// <summary>Checks the archive after a job has written or deleted files.</summary>
    public void OnChanged()
    {
        (List<RestorableRange> before, _restorableNow, _everRestorable) = (_restorableNow, RestorableRange.In(archive), RestorableRange.In(archive.Copy!));
        _lastLogged = archive.Files.Where(static file => file.Kind != ArchiveFileKind.Full).Select(static file => file.Last.Index).Append(_lastLogged).Max();
        if (_everRestorable.Find(range => !world.Branches.Contains(range.Last.Position)) is { FirstIndex: > 0 } wrong)
            throw new ViolationException($"ARC the archive has {wrong.Last.Position}, which is not committed");
        if (LastIndexOn(world.States, _restorableNow) < LastIndexOn(world.States, before) && world.Divergence.WrongCount == 0)
            throw new ViolationException($"ARC revision {LastIndexOn(world.States, before)} was the last that could be restored, but it has been deleted");
        foreach (RestorableRange range in before) CheckDeletion(range);
    }

    /// <summary>Records the node's state before a pass. Call it before each pass of a node that uses the archive.</summary>
    public void BeforePass(SimulatedNode node)
    {
        ObservationsOf(node).PassAt = node.Now;
        RaftNode raft = node.Node!.Raft;
        ObservationsOf(node).BaseIndex = raft.Log.Base.Index;
        if (raft.IsRoomShort || raft.DropDue > raft.Log.Base.Index) Forfeit(raft.Log.LastIndex);
        if (!ObservationsOf(node).HasFoundBranch && raft.IsLeader && node.Node.Archive!.RestorableIndex == 0)
            _archivingRequiredAfter = Math.Max(_archivingRequiredAfter, raft.Log.LastIndex);
    }

    /// <summary>
    /// Records that a node is allowed to lack the entries up to <paramref name="lastIndex"/>. At startup, the first entry on disk becomes the log's base, so
    /// the node may lose the next entry too.
    /// </summary>
    public void Forfeit(long lastIndex)
    {
        for (long index = Math.Max(_lastLogged, _lastForfeited) + 1; index <= lastIndex + 1; index++) _forfeited.Add(index);
        _lastForfeited = Math.Max(_lastForfeited, lastIndex + 1);
    }

    public void AfterPass(SimulatedNode node)
    {
        (Node running, Seen seen) = (node.Node!, ObservationsOf(node));
        RaftNode raft = running.Raft;
        long bytesBeforeDrop = raft.Log.Bytes;
        for (long index = seen.BaseIndex + 1; index <= raft.Log.Base.Index; index++) bytesBeforeDrop += node.Branch.EntryAt(index).Size;
        if ((bytesBeforeDrop > plan.Node.Snapshots.LogBytesMax || raft.IsRoomShort) && raft.Log.Base.Index > seen.BaseIndex && !node.IsWitness)
            Forfeit(raft.Log.Base.Index);
        bool isExcess = raft.Log.Bytes > Math.Max(plan.Node.Snapshots.LogBytesMax, raft.LogBytesMax) && !raft.IsRecovering
            && raft.Log.Base.Index < Math.Min(raft.Snapshot.Last.Index, running.AppliedIndex);
        seen.ExcessPasses = isExcess ? seen.ExcessPasses + 1 : 0;
        if (seen.ExcessPasses > ExcessPassesMax)
        {
            throw new ViolationException(
                $"ARC the log of {node.Id} has {raft.Log.Bytes} bytes, which exceeds its bound, and still keeps entries that are in {raft.Snapshot}");
        }

        (long, long) claim = (running.Archive!.RestorableIndex, running.AppliedIndex);

        // After an accepted loss, the age may begin again.
        if (raft.MembershipAt(running.AppliedIndex).History is var history && history != seen.History) seen.AppliedAt.Clear();
        seen.History = history;
        while (seen.AppliedAt.Count < running.AppliedIndex) seen.AppliedAt.Add(node.Now);
        if (claim != seen.Claim && !node.IsWitness) CheckClaim(node, running.Archive, seen);
        seen.Claim = claim;
    }

    /// <summary>
    /// Checks that every revision since the first backup was restorable at some time, unless a limit or a fault explains the hole. Call it once the archived
    /// log has caught up.
    /// </summary>
    public void CheckHoles()
    {
        (long reach, ArchiveHistory reached) = (0, default);
        foreach (RestorableRange range in _everRestorable.Where(range => range.LastIndexOn(world.States, world.Branches) > 0)
            .OrderBy(static range => range.FirstIndex))
        {
            long missing = reach + 1;
            bool isHole = reach > 0 && missing > _archivingRequiredAfter && range.FirstIndex > missing;

            // A full backup may lie within the range of entries that no log file contains.
            long unlogged = missing;
            while (isHole && unlogged > 1 && !_forfeited.Contains(unlogged) && !HasRunWith(unlogged - 1, reached)) unlogged--;

            // A log file that the leader did not know about may have filled the beginning of a gap, or of the range that a new history skipped.
            ArchiveFile[] gaps =
                [.. archive.Copy!.Files.Where(file => file.Kind == ArchiveFileKind.Gap && file.FirstIndex <= missing && missing <= file.Last.Index)];
            bool isSkipped = _skipped.Exists(skipped => skipped.FirstIndex <= missing && missing <= skipped.LastIndex);
            if (isHole && !isSkipped && !_forfeited.Contains(unlogged)
                && !gaps.Any(gap => _forfeited.Any(index => index >= gap.FirstIndex && index <= missing)))
                throw new ViolationException(
                    $"ARC revisions {missing} to {range.FirstIndex - 1} were never archived, although no node had a reason to drop them");
            bool hasLaterRun = archive.Copy.Files.Any(file => file.Kind == ArchiveFileKind.Run && file.History == reached && file.FirstIndex > missing);
            bool isNewHistory = range.History != reached && (range.History.Root, range.History.Branch) == (reached.Root, reached.Branch);
            bool hasOpeningGap = archive.Copy.Files.Any(file => file.Kind == ArchiveFileKind.Gap && file.History == range.History);
            if (isHole && gaps.Length == 0 && (hasLaterRun || (isNewHistory && !hasOpeningGap)))
                throw new ViolationException($"ARC revisions {missing} to {range.FirstIndex - 1} were never archived, and no gap records that");
            if (isHole) world.Contents.Add(Quantity.ArchiveGaps);
            if (range.LastIndexOn(world.States, world.Branches) is var last && last > reach) (reach, reached) = (last, range.History);
        }
    }

    /// <summary>Returns the last revision of the cluster's current branch that the archive can restore now, or 0 if there is none.</summary>
    public long LastRestorableIndex() => LastIndexOn(world.States, _restorableNow);

    private bool HasRunWith(long index, ArchiveHistory history) =>
        archive.Copy!.Files.Any(file => file.Kind == ArchiveFileKind.Run && file.History == history && file.FirstIndex <= index && index <= file.Last.Index);

    private long LastIndexOn(CommittedStates branch, List<RestorableRange> ranges) =>
        ranges.Select(range => range.LastIndexOn(branch, world.Branches)).Append(0).Max();

    /// <summary>
    /// Checks that any restore points deleted from a restorable range had expired. A point covers all the time until the next point of its history, so that
    /// next point must be older than the retention period too.
    /// </summary>
    private void CheckDeletion(RestorableRange before)
    {
        long lost = before.Last.Index;
        while (lost >= before.FirstIndex && _restorableNow.Find(kept => kept.History == before.History && kept.Contains(lost)) is { FirstIndex: > 0 } kept)
            lost = kept.FirstIndex - 1;
        if (lost < before.FirstIndex) return;
        world.Contents.Add(Quantity.ExpiredBackups);

        RestorableRange next = _restorableNow.Where(kept => kept.History == before.History && kept.FirstIndex > lost)
            .OrderBy(static kept => kept.FirstIndex).FirstOrDefault();
        if (lost == before.Last.Index) _archivingRequiredAfter = Math.Max(_archivingRequiredAfter, next.FirstIndex);

        TimeSpan stamp = (next.FirstIndex > 0
            ? world.Branches.Of(next.Last.Position).EntryAt(next.FirstIndex)
            : world.Branches.Of(before.Last.Position).EntryAt(lost)).Stamp.Time;
        TimeSpan age = AgeOf(stamp), period = plan.Node.Archive.Period;
        if (period == TimeSpan.Zero || (age < period && !world.HasClockFault))
        {
            throw new ViolationException(
                $"ARC revision {lost} has been deleted at the age of {age.TotalSeconds:F3} s; the retention period is {period.TotalSeconds:F3} s");
        }
    }

    /// <summary>
    /// Stops requiring the entries that expired before they were archived, which are those up to a full backup that is older than the retention period.
    /// <see cref="CheckDeletion"/> misses them if the previous full backup is kept as a monthly backup instead of being deleted.
    /// </summary>
    private void ExemptExpiredBacklog()
    {
        foreach (ArchiveFile full in archive.Files.Where(file => file.Kind == ArchiveFileKind.Full && file.Last.Index > _lastLogged))
        {
            if (plan.Node.Archive.Period != TimeSpan.Zero && AgeOf(full.Last.Time) > plan.Node.Archive.Period)
                _archivingRequiredAfter = Math.Max(_archivingRequiredAfter, full.Last.Index);
        }
    }

    /// <summary>Returns an upper bound for the age of an entry. Elapsed time is never ahead of the fastest sound clock.</summary>
    private TimeSpan AgeOf(TimeSpan stamp) => (world.Queue.Now * (1 + plan.Clocks.Drift)) - stamp;

    /// <summary>
    /// Checks the restorable revision and the archive age that a node reports. A node may report a revision that it has not applied yet. The reported age may
    /// omit time without a leader, and time before the node had the oldest unarchived entry. It is therefore compared with the lesser of two durations: the
    /// time since this incarnation applied that entry, and the time between that entry and the newest applied one.
    /// </summary>
    private void CheckClaim(SimulatedNode node, ArchiveManager manager, Seen seen)
    {
        (long claimed, long applied, CommittedStates branch) = (manager.RestorableIndex, node.Node!.AppliedIndex, node.Branch);
        if (claimed > 0
            && !_everRestorable.Exists(range => range.Contains(claimed) && (claimed > applied || range.LastIndexOn(branch, world.Branches) >= claimed)))
            throw new ViolationException($"ARC {node.Id} reports that revision {claimed} can be restored, but the archive has never been able to restore it");
        long oldest = LastIndexOn(branch, _everRestorable) + 1;

        // Entries that only record elapsed time do not count as writes.
        while (oldest > 1 && oldest <= applied && branch.EntryAt(oldest).Kind == EntryKind.Noop
            && branch.EntryAt(oldest).Term == branch.EntryAt(oldest - 1).Term) oldest++;
        if (oldest > applied || world.HasClockFault) return;
        TimeSpan least = branch.EntryAt(applied).Stamp.Time - branch.EntryAt(oldest).Stamp.Time;
        if (least > seen.PassAt - seen.AppliedAt[(int)oldest - 1]) least = seen.PassAt - seen.AppliedAt[(int)oldest - 1];

        // Allow some slack: the timestamps come from other clocks, and a node computes the age only during its passes, which heartbeats pace.
        if (manager.Age < (least * (1 - (2 * plan.Clocks.Drift))) - plan.Node.Raft.HeartbeatInterval)
        {
            throw new ViolationException(
                $"ARC {node.Id} reports the age {manager.Age.TotalSeconds:F3} s, but revision {oldest} has waited for at least {least.TotalSeconds:F3} s");
        }
    }

    private Seen ObservationsOf(SimulatedNode node) =>
        _observations[node.Position] is { } seen && seen.IncarnationNumber == node.IncarnationNumber
            ? seen
            : _observations[node.Position] = new Seen(node.IncarnationNumber);

    /// <summary>What the checker has observed about one incarnation of a node.</summary>
    private sealed record Seen(int IncarnationNumber)
    {
        /// <summary>
        /// The time at which the last pass began. The node uses this time throughout the pass, even if its process is paused during the pass.
        /// </summary>
        public TimeSpan PassAt { get; set; }

        /// <summary>The time, by the node's own clock, at which it applied or restored each entry, starting with the first entry.</summary>
        public List<TimeSpan> AppliedAt { get; } = [];

        public HistoryId History { get; set; }

        public (long RestorableIndex, long AppliedIndex) Claim { get; set; }

        /// <summary>The base index of the node's log before the current pass.</summary>
        public long BaseIndex { get; set; }

        public int ExcessPasses { get; set; }

        /// <summary>False if the archive had no file of the node's branch when the node's last listing began.</summary>
        public bool HasFoundBranch { get; set; } = true;

        /// <summary>The last index covered by log files and gaps when the node's last listing began. A listing may miss files that arrive later.</summary>
        public long LastListed { get; set; }

        /// <summary>The term and the <see cref="LastListed"/> value of the last listing whose result the node received.</summary>
        public (long Term, long LastListed) LastListing { get; set; }
    }
}
