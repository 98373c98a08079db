using DEngine.Protocol.Archive;

namespace DEngine.Core.Archive;

/// <summary>
/// Tracks the archive's runs (files of consecutive log entries) after the newest full backup, and decides which of them are merged into one file (B7). A
/// file's tier is its merge level. With the default of 16 files per merge, runs of five seconds become files of 80 seconds, those become files of 21
/// minutes, and those become files of almost six hours.
/// </summary>
internal sealed class MergePlanner(ArchiveOptions options)
{
    private readonly List<LoggedRun> _runs = [];
    private bool _hasChanges;
    private TimeSpan _pausedUntil;

    /// <summary>The maximum size of a file that is merged. Merging a larger file would save few calls, and would be expensive for a busy leader.</summary>
    private long SourceBytesMax => options.RunBytesMax / 4;

    public void BeginTerm()
    {
        _runs.Clear();
        _pausedUntil = default;
    }

    public void Add(LoggedRun run)
    {
        if (options.FilesPerMerge == 0) return;
        _runs.Add(run);
        _hasChanges = true;
    }

    /// <summary>
    /// Replaces the known runs with those of a listing, up to the last index that was archived before the listing began. The listing may have missed later
    /// runs.
    /// </summary>
    public void OnListed(IReadOnlyList<LoggedRun> listed, long tipIndex)
    {
        _runs.RemoveAll(run => run.Last.Index <= tipIndex);
        foreach (LoggedRun run in listed) Add(run);
    }

    /// <summary>
    /// Excludes the runs up to a full backup from merging, because a file that spanned several full backups could not expire with the first of them.
    /// </summary>
    public void OnFull(long index) => _runs.RemoveAll(run => run.Last.Index <= index);

    public void OnDone(ArchiveJob.Merge job, TimeSpan now)
    {
        if (job.Failure is null) _runs.RemoveAll(run => job.Replaced.Any(run.IsSameFile));
        else _pausedUntil = now + options.MergePause;

        // A file that cannot be read must not block later merges. Runs that cannot be deleted do block them, because the archive would otherwise store
        // everything twice.
        if (job.Merged is { } merged) Add(merged);
        else _runs.Clear();
    }

    /// <returns>The merge job, or null if there is nothing to merge now.</returns>
    public ArchiveJob.Merge? Plan(ArchiveHistory history, TimeSpan now)
    {
        if (!_hasChanges || now < _pausedUntil) return null;
        _hasChanges = false;
        _runs.Sort(static (left, right) => (left.FirstIndex, right.Last.Index, right.Tier).CompareTo((right.FirstIndex, left.Last.Index, left.Tier)));
        List<LoggedRun> chain = [];
        foreach (LoggedRun run in _runs)
        {
            if (chain.Count == 0 || run.Last.Index > chain[^1].Last.Index) chain.Add(run);
            else if (run.Tier < chain[^1].Tier) return JobFor(history, [chain[^1]], chain[^1].Tier);
        }

        for (int tier = 0; tier < LoggedRun.TierMax; tier++)
        {
            if (FindSources(chain, tier) is { } sources) return JobFor(history, sources, tier + 1);
        }

        return null;
    }

    /// <summary>
    /// Creates a merge job. Only files of a lower tier are replaced, so two leaders that merge concurrently never delete each other's last copy.
    /// </summary>
    private ArchiveJob.Merge JobFor(ArchiveHistory history, List<LoggedRun> sources, int tier) =>
        new(history, sources, tier,
            _runs.FindAll(run => run.Tier < tier && run.FirstIndex >= sources[0].FirstIndex && run.Last.Index <= sources[^1].Last.Index));

    /// <summary>
    /// Returns the oldest sequence of consecutive files that contains enough files of one tier and none of a higher tier, or null if there is none.
    /// </summary>
    private List<LoggedRun>? FindSources(List<LoggedRun> chain, int tier)
    {
        (int first, int count, long bytes) = (0, 0, 0);

        // A listing that runs during a merge may miss both the merged file and its sources. The newest runs are left unmerged, so that a reader then
        // notices that entries are missing, instead of concluding that the archive ends earlier.
        for (int i = 0; i < chain.Count - Math.Max(1, options.FilesPerMerge / 2); i++)
        {
            LoggedRun run = chain[i];
            if (i > first && run.FirstIndex > chain[i - 1].Last.Index + 1) (first, count, bytes) = (i, 0, 0);
            if (run.Tier > tier || run.Bytes > SourceBytesMax)
            {
                (first, count, bytes) = (i + 1, 0, 0);
                continue;
            }

            // The digest at the end confirms every point in the file.
            (count, bytes) = (count + (run.Tier == tier ? 1 : 0), bytes + run.Bytes);
            bool isEnough = count >= options.FilesPerMerge || bytes > options.RunBytesMax - SourceBytesMax;
            if (i > first && isEnough && (run.Last.Digest != 0 || bytes > options.RunBytesMax)) return chain.GetRange(first, i + 1 - first);
        }

        return null;
    }
}

/// <summary>Describes a file of log entries in the archive, with all the information in its name.</summary>
/// <param name="FirstIndex">The index of the file's first entry.</param>
/// <param name="Last">The state after the file's last entry.</param>
/// <param name="DateMsMin">The earliest date in the file.</param>
/// <param name="DateMsMax">The latest date in the file.</param>
/// <param name="Tier">
/// The merge tier, which is 0 for a run as originally written. A merged file's tier is higher than that of every file that it replaces.
/// </param>
/// <param name="Bytes">The size before compression.</param>
internal readonly record struct LoggedRun(long FirstIndex, ArchivePoint Last, long DateMsMin, long DateMsMax, int Tier, long Bytes)
{
    public const int TierMax = 9;

    /// <summary>
    /// Returns whether two descriptions refer to the same file. A run's size is not part of its name, and a listing may report a different size than the run's
    /// writer did.
    /// </summary>
    public bool IsSameFile(LoggedRun other) => this == other || (Tier == 0 && this with { Bytes = other.Bytes } == other);
}
