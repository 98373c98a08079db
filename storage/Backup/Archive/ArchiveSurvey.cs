using DEngine.Core.Archive;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Archive;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Archive;

/// <summary>
/// Analyzes a listing of a cluster's files for the leader: how far each lineage reaches, and which files no point within the retention period needs (B4). An
/// archive may have millions of runs (files of log entries), so only those after a lineage's newest backup are kept in memory.
/// </summary>
internal static class ArchiveSurvey
{
    private const int DeletionBatch = 1000;

    public static void Do(IArchive archive, ArchiveJob.Survey job)
    {
        SortedDictionary<string, Listed> histories = new(StringComparer.Ordinal);
        List<(string Name, ArchiveFile Meant)> unfinished = [];
        SortedSet<string> marks = new(StringComparer.Ordinal);
        foreach ((string name, long bytes) in archive.List(ArchiveHistory.PrefixOf(job.Root)))
        {
            job.Files++;
            if (ArchiveFile.TryParse(name, bytes) is { } file)
            {
                if (!histories.TryGetValue(file.History.Folder, out Listed? listed)) histories[file.History.Folder] = listed = new Listed(file);
                listed.Add(file);
            }
            else if (name.IndexOf(ArchiveFile.PartialMark, StringComparison.Ordinal) is > 0 and var mark && ArchiveFile.TryParse(name[..mark]) is { } meant)
            {
                unfinished.Add((name, meant));
            }
            else if (name.EndsWith(ArchiveFile.MonthlyMark, StringComparison.Ordinal)
                && ArchiveFile.TryParse(name[..^ArchiveFile.MonthlyMark.Length]) is not null)
            {
                marks.Add(name);
            }
        }

        job.Histories = [.. histories.Values.Select(listed => listed.Summarize(marks))];
        job.Expired = FindExpired(job, histories.Values, unfinished, marks);
    }

    /// <summary>
    /// Deletes expired files. Backups are deleted before log files, so that an interrupted deletion leaves no backup whose following entries are missing.
    /// </summary>
    public static void Prune(IArchive archive, ArchiveJob.Prune job, StepLimits limits = default)
    {
        Delete(job.Names);

        // Create the markers of the monthly backups after the deletion, which has freed space for them if the storage was full.
        foreach (string mark in job.Marks)
        {
            using IArchiveUpload upload = archive.Create(mark);
            upload.Complete();
        }

        Delete(job.Logs.SelectMany(log => archive.List(log.History.Folder).Select(static item => item.Name)
            .Where(name => ArchiveFile.TryParse(name) is { Kind: not ArchiveFileKind.Full } file && file.Last.Index <= log.LastIndex)));

        void Delete(IEnumerable<string> all)
        {
            foreach (string[] names in all.Chunk(limits.Of(StepLimit.DeletedFiles, DeletionBatch)))
            {
                archive.Delete(names);
                job.Deleted += names.Length;
            }
        }
    }

    private static ArchiveJob.Prune? FindExpired(
        ArchiveJob.Survey job, ICollection<Listed> histories, List<(string Name, ArchiveFile Meant)> unfinished, SortedSet<string> marks)
    {
        // Delete nothing until the leader's current lineage has a full backup. Until then, the older lineages are all that can be restored.
        if (histories.FirstOrDefault(listed => listed.History == job.Tip?.History) is not { NewestFull: { } newest } own) return null;
        List<string> names =
            [.. unfinished.Where(upload => IsOwn(upload.Meant.History) && upload.Meant.Last.Time < newest.Last.Time).Select(static upload => upload.Name)];
        List<(ArchiveHistory, long)> logs = [];
        List<string> newMarks = [];
        long restorableIndex = own.Summarize(marks).RestorableIndex;
        HashSet<ArchiveFile> monthly = FindMonthly(histories.Where(listed => IsOwn(listed.History)).SelectMany(static listed => listed.Fulls), job.Monthly);
        foreach (Listed listed in histories.Where(listed => IsOwn(listed.History)))
        {
            // An earlier leader may have begun a lineage that reaches further on this log than the current one does yet.
            bool isAhead = listed.History.Branch == own.History.Branch && listed.Last.Index > restorableIndex;

            // A lineage that has ended is deleted completely. Any other is kept starting from its last backup before the retention period.
            bool hasEnded = listed != own && IsOld(listed.Last) && !isAhead;
            ArchiveFile? kept = hasEnded ? null : listed.Fulls.Where(full => IsOld(full.Last)).MaxBy(static full => full.Last.Index);
            long lastIndex = hasEnded ? listed.Last.Index : kept?.Last.Index ?? 0;
            foreach (ArchiveFile full in listed.Fulls.Where(full => full != kept && full.Last.Index <= lastIndex).OrderBy(static full => full.Last.Index))
            {
                string mark = full.Name + ArchiveFile.MonthlyMark;

                // Keep marked monthly backups if this node has no monthly retention. Otherwise one misconfigured node would delete them all as leader.
                if (job.Monthly.Months == 0 && marks.Contains(mark)) continue;
                if (!monthly.Contains(full)) names.AddRange(marks.Contains(mark) ? [full.Name, mark] : [full.Name]);
                else if (!marks.Contains(mark)) newMarks.Add(mark);
            }

            if (listed.FirstLogEnd <= lastIndex) logs.Add((listed.History, lastIndex));
        }

        return names.Count + logs.Count + newMarks.Count > 0 ? new ArchiveJob.Prune(names, logs) { Marks = newMarks } : null;

        // All clusters that were migrated from release 0.1.0-preview have the same root.
        bool IsOwn(ArchiveHistory history) => history == own.History || history.Root != Applier.MigratedBranch;

        // The elapsed time must also exceed the period, so that a clock that jumps ahead deletes nothing.
        bool IsOld(ArchivePoint point) =>
            job.Period != TimeSpan.Zero && job.Now.DateMs - point.DateMs > job.Period.TotalMilliseconds && job.Now.Time - point.Time > job.Period;
    }

    /// <summary>
    /// Selects the monthly backups to keep: the first backup of each of the newest months. Months without a backup are not counted, so neither an idle year
    /// nor a clock that jumps ahead deletes the older backups.
    /// </summary>
    private static HashSet<ArchiveFile> FindMonthly(IEnumerable<ArchiveFile> fulls, MonthlyRetention retention)
    {
        return [.. fulls.GroupBy(MonthOf).OrderByDescending(static month => month.Key).Take(retention.Months).Select(static month => month.MinBy(First)!)];

        static (long, long, uint) First(ArchiveFile full) => (full.Last.DateMs, full.Last.Index, full.History.Number);

#pragma warning disable RS0030 // The date comes from the log. No clock is read.
        long MonthOf(ArchiveFile full) => retention.MonthLength == TimeSpan.Zero
            ? (full.Last.Date.Year * 12) + full.Last.Date.Month
            : full.Last.DateMs * TimeSpan.TicksPerMillisecond / retention.MonthLength.Ticks;
#pragma warning restore RS0030
    }

    /// <summary>The files of one lineage that have been listed so far.</summary>
    private sealed class Listed(ArchiveFile first)
    {
        private readonly List<LoggedRun> _runsSinceFull = [];
        private ArchivePoint _lastLogged;

        public ArchiveHistory History => first.History;

        public List<ArchiveFile> Fulls { get; } = [];

        public ArchiveFile? NewestFull { get; private set; }

        /// <summary>The lowest index at which a run or a gap ends.</summary>
        public long FirstLogEnd { get; private set; } = long.MaxValue;

        public ArchivePoint Last => NewestFull?.Last.Index > _lastLogged.Index ? NewestFull.Last : _lastLogged;

        public void Add(ArchiveFile file)
        {
            bool isSinceFull = !(file.Last.Index <= NewestFull?.Last.Index);
            if (file.Kind == ArchiveFileKind.Full)
            {
                Fulls.Add(file);
                if (isSinceFull) NewestFull = file;
                _runsSinceFull.RemoveAll(run => run.Last.Index <= file.Last.Index);
                return;
            }

            FirstLogEnd = Math.Min(FirstLogEnd, file.Last.Index);
            if (file.Last.Index > _lastLogged.Index) _lastLogged = file.Last;
            if (isSinceFull && file.Kind == ArchiveFileKind.Run) _runsSinceFull.Add(file.Logged);
        }

        public SurveyedHistory Summarize(SortedSet<string> marks)
        {
            List<string> samples = [.. WriterSamples.Of(_runsSinceFull.Select(run => ArchiveFile.Of(History, run))).Select(static run => run.Name)];
            if (NewestFull is not { Last: var full }) return new SurveyedHistory(new ArchiveTip(History, _lastLogged), 0, default, 0, []) { Samples = samples };
            samples.Add(NewestFull.Name);
            (long reach, long bytes) = (full.Index, 0);
            foreach (LoggedRun run in _runsSinceFull.OrderBy(static run => (run.FirstIndex, -run.Last.Index)))
            {
                if (run.FirstIndex <= reach + 1 && run.Last.Index > reach) (reach, bytes) = (run.Last.Index, bytes + run.Bytes);
            }

            // Find the index after which the leader continues to archive. A backup may be ahead of the runs, and the entries in between must still be archived.
            // Only the entries before the oldest backup can be skipped. Monthly backups are ignored here, because they are kept without their log.
            ArchivePoint firstFull = Fulls.Where(file => !marks.Contains(file.Name + ArchiveFile.MonthlyMark))
                .MinBy(static file => file.Last.Index)?.Last ?? full;
            var tip = new ArchiveTip(History, firstFull.Index > _lastLogged.Index ? firstFull : _lastLogged);
            return new SurveyedHistory(tip, reach, full, bytes, _runsSinceFull) { Samples = samples };
        }
    }
}
