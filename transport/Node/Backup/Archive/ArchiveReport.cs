namespace DEngine;

/// <summary>Contains the results of <see cref="BackupArchive.VerifyAsync"/>.</summary>
public sealed record ArchiveReport
{
    /// <summary>Gets a value indicating whether the archive passed verification, which means that no finding is a failure.</summary>
    public bool IsSound => !Findings.Any(static finding => finding.IsFailure);

    /// <summary>
    /// Gets the problems that were found, ordered by lineage (a cluster's history since its creation, a restore or an accepted data loss) and then by revision.
    /// </summary>
    public required IReadOnlyList<ArchiveFinding> Findings { get; init; }

    /// <summary>Gets the number of full backups that were read completely and are intact.</summary>
    public required int FullBackups { get; init; }

    /// <summary>Gets the number of log entries that were replayed.</summary>
    public required long Entries { get; init; }

    /// <summary>Gets the number of files that were deleted before they could be verified. A running cluster deletes files that have expired.</summary>
    public required int DeletedFiles { get; init; }

    /// <summary>
    /// Gets the names of the application's state machines in the archive, which are only partly verified. Verification checks their files, but not whether your
    /// current code reaches the same state as the cluster when it replays their commands. Use <see cref="MachineReplay"/> to check that.
    /// </summary>
    public IReadOnlyList<string> UncheckedStateMachines { get; init; } = [];
}

/// <summary>Specifies why a range of revisions in an archive cannot be restored.</summary>
public enum ArchiveFindingKind
{
    /// <summary>The cluster recorded that it could not write this range of revisions to the archive.</summary>
    Gap,

    /// <summary>The files that contain the revisions are missing.</summary>
    Missing,

    /// <summary>A file is truncated or corrupted, or replaying it produces a state that differs from the cluster's.</summary>
    Damaged,

    /// <summary>The log entries are in the archive, but there is no full backup to apply them to.</summary>
    NoFullBackup,

    /// <summary>A file is encrypted with a key that was not provided.</summary>
    MissingKey,
}

/// <summary>Describes a range of revisions that an archive cannot restore, or a file that cannot be used.</summary>
/// <param name="Kind">The kind of problem.</param>
/// <param name="History">The ID of the affected lineage (a cluster's history since its creation, a restore or an accepted data loss).</param>
/// <param name="FirstRevision">The first revision of the affected range or file.</param>
/// <param name="LastRevision">The last revision of the affected range or file.</param>
/// <param name="Message">A human-readable description of the problem, which names the affected file, if any.</param>
public sealed record ArchiveFinding(ArchiveFindingKind Kind, string History, long FirstRevision, long LastRevision, string Message)
{
    /// <summary>
    /// Gets a value indicating whether this finding fails verification: a file is missing, corrupted or encrypted with a key that was not provided, or the
    /// newest entries have no full backup. A gap (revisions that the cluster reported it could not archive) is not a failure.
    /// </summary>
    public bool IsFailure { get; init; } = Kind is ArchiveFindingKind.Missing or ArchiveFindingKind.Damaged or ArchiveFindingKind.MissingKey;
}
