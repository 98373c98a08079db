using DEngine.Protocol.Archive;

namespace DEngine.Core.Archive;

/// <summary>
/// Remembers the runs behind the newest full backup, and decides which of them become one file (B7). With the default of 16 files to a merge, runs of five
/// seconds become files of 80 seconds, those become files of 21 minutes, and those files of almost six hours.
/// </summary>
internal sealed class MergePlanner(ArchiveOptions options)
{
    private readonly List<LoggedRun> _runs = [];
    private bool _hasNews;
    private TimeSpan _pausedUntil;

    /// <summary>A larger file is left as it is: a merge would save few calls, and cost a busy leader much.</summary>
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
        _hasNews = true;
    }

    /// <summary>A listing replaces what was known up to the tip before it. It may have missed later runs.</summary>
    public void OnListed(IReadOnlyList<LoggedRun> listed, long tipIndex)
    {
        _runs.RemoveAll(run => run.Last.Index <= tipIndex);
        foreach (LoggedRun run in listed) Add(run);
    }

    /// <summary>A file that spanned several full backups could not expire with the first of them.</summary>
    public void OnFull(long index) => _runs.RemoveAll(run => run.Last.Index <= index);

    public void OnDone(ArchiveJob.Merge job, TimeSpan now)
    {
        if (job.Failure is null) _runs.RemoveAll(run => job.Replaced.Any(run.IsSameFile));
        else _pausedUntil = now + options.MergePause;

        // A file that cannot be read must not hold up later merges. Runs that cannot be deleted do hold them up, or the archive would get everything twice.
        if (job.Merged is { } merged) Add(merged);
        else _runs.Clear();
    }

    /// <returns>Null: nothing is to be merged now.</returns>
    public ArchiveJob.Merge? Plan(ArchiveHistory history, TimeSpan now)
    {
        if (!_hasNews || now < _pausedUntil) return null;
        _hasNews = false;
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

    /// <summary>Only files of a lower tier are replaced, so two leaders that merge at once never delete each other's last copy.</summary>
    private ArchiveJob.Merge JobFor(ArchiveHistory history, List<LoggedRun> sources, int tier) =>
        new(history, sources, tier, _runs.FindAll(run => run.Tier < tier && run.FirstIndex >= sources[0].FirstIndex && run.Last.Index <= sources[^1].Last.Index));

    /// <summary>The oldest consecutive files that have enough of one tier among them, and none of a higher one.</summary>
    private List<LoggedRun>? FindSources(List<LoggedRun> chain, int tier)
    {
        (int first, int count, long bytes) = (0, 0, 0);

        // A listing may miss both a merged file and its runs. The newest runs stay, so that a reader sees a hole then, and not an earlier end.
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

/// <summary>A file of entries in the archive, by all that its name says.</summary>
/// <param name="FirstIndex">Of its first entry.</param>
/// <param name="Last">The state after its last entry.</param>
/// <param name="DateMsMin">The earliest of its dates.</param>
/// <param name="DateMsMax">The latest of its dates.</param>
/// <param name="Tier">0 for a run as it was written; a merged file's is higher than that of each file that it replaces.</param>
/// <param name="Bytes">Before compression.</param>
internal readonly record struct LoggedRun(long FirstIndex, ArchivePoint Last, long DateMsMin, long DateMsMax, int Tier, long Bytes)
{
    public const int TierMax = 9;

    /// <summary>A run's size is no part of its name, and a listing may give another than its writer.</summary>
    public bool IsSameFile(LoggedRun other) => this == other || (Tier == 0 && this with { Bytes = other.Bytes } == other);
}
