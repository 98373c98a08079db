namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A part of a data directory.</summary>
internal enum DirectoryPart : byte
{
    /// <summary>The segment of the log with the highest number.</summary>
    NewestSegment,

    /// <summary>All segments of the log.</summary>
    AllSegments,

    /// <summary>The file with the copy of the term and vote.</summary>
    HardState,

    /// <summary>The newest complete snapshot.</summary>
    NewestSnapshot,

    /// <summary>The last records of the log that are known to have been synced.</summary>
    LastRecords,

    /// <summary>A record that is too long for a flipped bit in it to be repaired.</summary>
    LongRecord,

    /// <summary>A segment of the log other than the newest.</summary>
    OlderSegment,

    /// <summary>A page that a checkpoint refers to.</summary>
    Page,

    /// <summary>The file that identifies the directory.</summary>
    Identity,
}

/// <summary>
/// The process is terminated, part of its data directory is lost, and the process restarts after a while. In the log, only data that the vote copy records as
/// durable is targeted, because there is no guarantee that a loss of the rest is detected (docs/internals/wal-format.md).
/// </summary>
/// <param name="Node">The node whose data directory is affected.</param>
/// <param name="Part">The part that is lost or overwritten with garbage.</param>
/// <param name="Bytes">
/// For a segment or a snapshot, the number of bytes that are lost from the end of the used part, or 0 for the whole file. For the last records, how many are
/// affected. For a long record, an older segment or a page, which one is affected.
/// </param>
/// <param name="Down">How long the process is down.</param>
internal sealed record PartLossStep(int Node, DirectoryPart Part, int Bytes, TimeSpan Down) : NodeStep(Node)
{
    public bool MayPreventStartup => Part is DirectoryPart.HardState or DirectoryPart.AllSegments or DirectoryPart.OlderSegment or DirectoryPart.Identity;
}

/// <summary>An operator puts intact copies of the lost files back, and restarts the node. It has no effect unless the node still needs them.</summary>
internal sealed record ReturnFilesStep(int Node) : NodeStep(Node);

/// <summary>Corrupts the record of an entry, the copy of the term and vote, or the identity file. The process keeps running.</summary>
/// <param name="Node">The node whose data directory is affected.</param>
/// <param name="Entry">The index of the entry, or null to corrupt one of the two files.</param>
/// <param name="Offset">The offset of the first corrupted byte, from the beginning of the record or file.</param>
/// <param name="Bytes">The number of bytes to invert, up to the end of the record or file, or 0 to flip one bit.</param>
/// <param name="IsIdentity">Whether the corrupted file is the identity file.</param>
internal sealed record NamedDamageStep(int Node, long? Entry, int Offset, int Bytes, bool IsIdentity = false) : NodeStep(Node);
