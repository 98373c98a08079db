using DEngine.Configuration.Schema;
using DEngine.Core.Archive;
using DEngine.Protocol.Archive;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine.Archive;

/// <summary>
/// Checks, before a node writes to the archive, that it has the keys which the latest state of its lineage needs. If a key is missing, only a leader that has
/// another key may write, and that leader takes a full backup. Both threads of the <see cref="Archiver"/> call the guard, and its methods block.
/// </summary>
internal sealed partial class KeyGuard(EncryptedArchive archive, uint node, ILogger log)
{
    private volatile string? _rejection;

    /// <summary>The last term in which this node, as the leader, checked the keys of its lineage.</summary>
    private long _checkedTerm;

    /// <summary>
    /// Whether the keys have been checked for the runs (files of log entries) that a non-leader writes. Such a node writes runs only while it stops,
    /// and has no time to list the archive before each run.
    /// </summary>
    private volatile bool _hasCheckedForLastRuns;
    private int _hasWarned;

    /// <summary>
    /// The reason why this node must not write to the archive, or null if it may. Once set, it never clears, because changing the key or the location requires
    /// a restart.
    /// </summary>
    public string? RejectionReason => _rejection;

    /// <summary>Checks that this node may run a job. Call it before each job that modifies the archive.</summary>
    /// <exception cref="IOException">This node must not run the job, or the archive is unreachable.</exception>
    public void Admit(ArchiveJob job)
    {
        // Merges and deletions need no key check, because they follow a listing of the same term, which has been reviewed.
        ArchiveHistory? history = (job as ArchiveJob.Advance)?.History ?? (job as ArchiveJob.Full)?.History;
        bool hasLooked = job.IsByLeader ? job.Begun.Term == Volatile.Read(ref _checkedTerm) : job is ArchiveJob.Advance && _hasCheckedForLastRuns;
        if (_rejection is null && history is { } target && !hasLooked) CheckKeys(job, target);
        if (_rejection is { } rejection) throw new IOException(rejection);
    }

    /// <summary>Marks the lineages in a leader's listing whose latest state needs a file that this node cannot decrypt or authenticate.</summary>
    /// <exception cref="IOException">The archive is unreachable.</exception>
    public void Review(ArchiveJob.Survey survey)
    {
        // The tip is the end of what has been archived, and names the lineage. A leader that has not received it chooses its lineage after the
        // listing, so in that case every lineage is checked.
        ArchiveHistory? present = FindCurrentLineage(survey, survey.Tip?.History)?.Tip.History;
        SurveyedHistory[] histories = [.. survey.Histories];
        foreach ((int index, SurveyedHistory listed) in survey.Histories.Index())
        {
            bool isPresent = listed.Tip.History == present;
            if (!isPresent && survey.Tip is not null) continue;
            string? missing = FindMissingKeys(listed.Samples, out bool hasUnencrypted);
            if (missing is null && !hasUnencrypted) continue;
            histories[index] = listed with { LacksKey = true };
            if (!isPresent) continue;

            // Skip retention, which decides by file names, and could delete the last backup that this node's keys can decrypt (B4).
            survey.Expired = null;
            if (missing is null) NeedsEncryptedBackup(log, node, archive.Location);
            else if (archive.HasKeys) NeedsOtherKey(log, node, archive.Location, missing, FieldPaths.BackupKey);
            else Reject(missing);
        }

        survey.Histories = histories;
    }

    /// <summary>
    /// Returns the node's own lineage. If that has no content yet, returns the cluster's latest lineage, so that starting a new lineage does not bypass the key
    /// check.
    /// </summary>
    private static SurveyedHistory? FindCurrentLineage(ArchiveJob.Survey survey, ArchiveHistory? own)
    {
        SurveyedHistory[] filled = [.. survey.Histories.Where(static listed => listed.Samples.Count > 0)];
        return filled.Length == 0 ? null : filled.MaxBy(listed => (listed.Tip.History == own, listed.Tip.Point.Position.Term, listed.Tip.Point.DateMs));
    }

    private void CheckKeys(ArchiveJob job, ArchiveHistory history)
    {
        var survey = new ArchiveJob.Survey(history.Root, tip: null, now: default, period: default);
        ArchiveSurvey.Do(archive, survey);
        if (FindCurrentLineage(survey, history) is { } present && FindMissingKeys(present.Samples, out _) is { } missing)
        {
            if (!archive.HasKeys)
            {
                Reject(missing);
            }
            else if (!job.IsByLeader)
            {
                // The leader would not notice the file, and would keep reporting the latest state as restorable.
                throw new IOException(
                    $"The archive is encrypted with the key {missing}, which this node does not have. "
                    + $"Set {FieldPaths.BackupKey} on every node to a file that contains all keys, or send the request to the leader.");
            }
        }

        // A new or restored cluster has no files yet, so the cluster that wrote last determines whether the archive is encrypted.
        if (!archive.HasKeys && survey.Histories.All(static listed => listed.Samples.Count == 0)
            && ArchiveCatalog.FindLatest(archive, static file => file.Kind != ArchiveFileKind.Gap) is { } latest
            && FindMissingKeys([latest.Name], out _) is { } key)
            Reject(key);

        if (job.IsByLeader) Volatile.Write(ref _checkedTerm, job.Begun.Term);
        else if (job is ArchiveJob.Advance) _hasCheckedForLastRuns = true;
    }

    /// <returns>The IDs of the missing keys, formatted for a message, or null if no key is known to be missing.</returns>
    private string? FindMissingKeys(IEnumerable<string> names, out bool hasUnencrypted)
    {
        (IReadOnlyList<(string Name, string? KeyId)> locked, string? readFailure) = archive.TryKeysOn(names);
        hasUnencrypted = locked.Any(static file => file.KeyId is null);
        string[] missing = [.. locked.Select(static file => file.KeyId).OfType<string>().Distinct()];
        if (missing.Length > 0) return string.Join(" and the key ", missing);
        if (readFailure is not null && Interlocked.Exchange(ref _hasWarned, 1) == 0)
            CannotTell(log, node, archive.Location, readFailure, archive.HasKeys ? "with its own key" : "without encryption");
        return null;
    }

    private void Reject(string missing)
    {
        string rejection =
            $"The archive {archive.Location} is encrypted with the key {missing}, which this node does not have. The node does not write to the archive, "
            + $"because its files would be unencrypted. Set {FieldPaths.BackupKey} on this node, and restart it. "
            + $"To stop encrypting, set a new {FieldPaths.BackupTo}.";
        if (Interlocked.Exchange(ref _rejection, rejection) is null) Refuses(log, node, rejection);
    }

    [LoggerMessage(864, LogLevel.Error, "[Node {Node}] {Problem}")]
    private static partial void Refuses(ILogger logger, uint node, string problem);

    [LoggerMessage(865, LogLevel.Error, "[Node {Node}] The newest restore points in the archive {Location} are encrypted and need the key {KeyIds}, "
        + "which this node does not have. A full backup will be written, so that later points can be restored with this node's key. "
        + "If you still have the missing encryption key, set {Setting} on every node to a file that contains all keys")]
    private static partial void NeedsOtherKey(ILogger logger, uint node, string location, string keyIds, string setting);

    [LoggerMessage(867, LogLevel.Information, "[Node {Node}] The newest restore points in the archive {Location} need unencrypted files. "
        + "A full backup will be written, so that later points need only encrypted ones")]
    private static partial void NeedsEncryptedBackup(ILogger logger, uint node, string location);

    [LoggerMessage(866, LogLevel.Warning, "[Node {Node}] Cannot determine which encryption keys the archive {Location} needs: {Failure}. "
        + "This node continues to write to the archive {Manner}. "
        + "Grant the nodes read access to the archive, or run 'dengine backup verify' after each key change")]
    private static partial void CannotTell(ILogger logger, uint node, string location, string failure, string manner);
}
