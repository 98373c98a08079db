namespace DEngine.Storage.Wal.Format;

/// <summary>
/// Whether a log that is read back has everything that its node has ever acknowledged. It is stored in the hard-state file (the second copy of the term and
/// vote), because a corrupted log cannot show this itself. That file is set to <see cref="Whole"/> only after the log has recorded that it is complete, and
/// to any other status before the log records it, so that a crash never leaves the file too optimistic. These values are stored on disk, so never renumber
/// them.
/// </summary>
internal enum LogCompleteness : byte
{
    /// <summary>The status is unknown, because an earlier version wrote the copy.</summary>
    Unknown = 0,

    /// <summary>The log has everything, except for what is corrupted.</summary>
    Whole = 1,

    /// <summary>
    /// The log has everything, except for what was corrupted when this status was written, which peers may restore. Nothing has replaced the entries after the
    /// gap.
    /// </summary>
    MayBeFilled = 2,

    /// <summary>The log may lack more than corruption explains, and a recovery is in progress.</summary>
    Incomplete = 3,

    /// <summary>The same as <see cref="Whole"/> if the machine has not stopped since. Acknowledged entries may not be synced.</summary>
    WholeInMemory = 4,

    /// <summary>The same as <see cref="MayBeFilled"/> if the machine has not stopped since.</summary>
    MayBeFilledInMemory = 5,
}
