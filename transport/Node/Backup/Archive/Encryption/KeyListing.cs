using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>
/// Finds the listed revisions that cannot be restored with a key file. It reads only the headers of a few files, so an affected range may begin earlier than
/// reported.
/// </summary>
internal static class KeyListing
{
    /// <summary>Returns a finding for each range of revisions whose key is missing. This method blocks.</summary>
    /// <param name="archive">The archive, with the keys to try.</param>
    /// <param name="history">The lineage to check, or null for all.</param>
    /// <param name="warn">Receives a warning if a file cannot be read.</param>
    public static List<ArchiveFinding> Read(EncryptedArchive archive, string? history, Action<string> warn)
    {
        (List<ArchiveFinding> findings, string? firstFailure) = ([], null);
        var catalog = ArchiveCatalog.ReadHistory(archive, history);
        foreach (ArchiveSpan span in catalog.Spans.Where(span => history is null || PointFinder.IsNamed(span.History, history)))
        {
            // A restore starts from the last full backup before its point, so a missing key affects the revisions up to the next full backup.
            foreach ((int index, ArchiveFile full) in span.Fulls.Index())
            {
                long lastIndex = index + 1 < span.Fulls.Count ? span.Fulls[index + 1].Last.Index - 1 : span.Last.Index;
                IEnumerable<ArchiveFile> runs = span.Runs.Where(run => run.Last.Index > full.Last.Index && run.FirstIndex <= lastIndex);
                (IReadOnlyList<(string Name, string? KeyId)> locked, string? readFailure) =
                    archive.TryKeysOn(WriterSamples.Of(runs).Prepend(full).Select(static file => file.Name));
                firstFailure ??= readFailure;
                foreach ((string name, string? keyId) in locked.DistinctBy(static file => file.KeyId))
                {
                    long firstIndex = name == full.Name ? full.Last.Index : Math.Max(full.Last.Index + 1, ArchiveFile.TryParse(name)!.FirstIndex);
                    string message = keyId is null ? $"The files are not encrypted. {EncryptedArchive.UnencryptedAdvice}"
                        : $"The key {keyId} is required, but the key file does not contain it.";
                    if (firstIndex > lastIndex) continue;
                    findings.Add(new ArchiveFinding(ArchiveFindingKind.MissingKey, span.History.Id, firstIndex, lastIndex, message));
                }
            }
        }

        if (firstFailure is not null) warn($"cannot determine whether the key file can decrypt every revision: {firstFailure}");
        return findings;
    }
}
