namespace DEngine;

/// <summary>What <see cref="BackupArchive.VerifyAsync"/> has found.</summary>
public sealed record ArchiveReport
{
    /// <summary>No finding is a failure.</summary>
    public bool IsSound => !Findings.Any(static finding => finding.IsFailure);

    /// <summary>By history, then by revision.</summary>
    public required IReadOnlyList<ArchiveFinding> Findings { get; init; }

    /// <summary>How many full backups were read whole and are sound.</summary>
    public required int FullBackups { get; init; }

    /// <summary>How many entries were replayed.</summary>
    public required long Entries { get; init; }

    /// <summary>How many files were deleted before their turn came, as a running cluster does with those that have expired.</summary>
    public required int DeletedFiles { get; init; }

    /// <summary>
    /// The application's state machines in the archive. Their files are checked, but not whether today's code comes to the cluster's state from them:
    /// <see cref="MachineReplay"/> does that.
    /// </summary>
    public IReadOnlyList<string> UncheckedStateMachines { get; init; } = [];
}

/// <summary>Why revisions of an archive cannot be restored.</summary>
public enum ArchiveFindingKind
{
    /// <summary>The cluster has recorded that it could not archive them.</summary>
    Gap,

    /// <summary>Their files have been lost.</summary>
    Missing,

    /// <summary>A file is short or damaged, or its replay differs from the cluster's state.</summary>
    Damaged,

    /// <summary>Their entries are there, but no full backup leads to them.</summary>
    NoFullBackup,

    /// <summary>A file is encrypted with a key that the reader was not given.</summary>
    MissingKey,
}

/// <summary>A hole in an archive, or a file that cannot be used.</summary>
/// <param name="Kind">The cause.</param>
/// <param name="History">In which it lies.</param>
/// <param name="FirstRevision">Of the hole or the file.</param>
/// <param name="LastRevision">Of the hole or the file.</param>
/// <param name="Message">For people. It names the file.</param>
public sealed record ArchiveFinding(ArchiveFindingKind Kind, string History, long FirstRevision, long LastRevision, string Message)
{
    /// <summary>A file is missing, damaged or encrypted with another key, or the newest entries have no full backup. A recorded gap is no failure.</summary>
    public bool IsFailure { get; init; } = Kind is ArchiveFindingKind.Missing or ArchiveFindingKind.Damaged or ArchiveFindingKind.MissingKey;
}
