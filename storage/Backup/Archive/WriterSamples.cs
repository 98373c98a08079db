namespace DEngine.Storage.Archive;

/// <summary>
/// Selects a few runs (archive files of log entries) that together use every encryption key of a series of runs. Only a file's header names its key, and
/// a series may have thousands of files. A node uses one key until it restarts, and a term has one leader, so a term's runs share a key. The exceptions
/// are runs that other nodes add at the end of the term, and merged files, which are sampled separately for each tier (merge level).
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
