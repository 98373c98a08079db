namespace DEngine.Storage.Archive;

/// <summary>
/// Selects the runs that show which encryption keys a series of runs needs, because only a file's header names its key, and a series may have thousands of
/// files. A node keeps one key while it runs, and a term has one leader. Other nodes add runs of that term only at its end, and merged files have a tier of
/// their own.
/// </summary>
internal static class WriterSamples
{
    /// <summary>Returns the first and the last run of each term and tier, oldest first.</summary>
    public static IEnumerable<ArchiveFile> Of(IEnumerable<ArchiveFile> runs) => runs.OrderBy(static run => run.Last.Index)
        .GroupBy(static run => (run.Last.Position.Term, run.Tier))
        .SelectMany(static alike => new[] { alike.First(), alike.Last() })
        .Distinct()
        .OrderBy(static run => run.Last.Index);
}
