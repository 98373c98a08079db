namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>A part of a data directory.</summary>
internal enum DirectoryPart : byte
{
    /// <summary>The segment of the log with the highest number.</summary>
    NewestSegment,

    /// <summary>All segments of the log.</summary>
    AllSegments,

    /// <summary>The copy of term and vote.</summary>
    HardState,

    /// <summary>The newest whole snapshot.</summary>
    NewestSnapshot,

    /// <summary>The last records of the log that are known to have been synced.</summary>
    LastRecords,

    /// <summary>A record that is too long for one bit of it to be put right.</summary>
    LongRecord,
}

/// <summary>
/// The process ends, part of its directory is lost, and it starts again after a while. Of the log only what the copy of term and vote says was durable: the
/// rest nothing promises to miss (docs/internals/wal-format.md).
/// </summary>
/// <param name="Node">Whose directory.</param>
/// <param name="Part">What is lost, or made garbage.</param>
/// <param name="Bytes">Of a segment or a snapshot: so many bytes at the end of what is used; 0: the whole file. Of the last records: how
/// many. Of long records: which.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record PartLossStep(int Node, DirectoryPart Part, int Bytes, TimeSpan Down) : NodeStep(Node);

/// <summary>The record of an entry, the copy of term and vote, or the identity is damaged. The process goes on.</summary>
/// <param name="Node">Whose directory.</param>
/// <param name="Entry">The entry's index; null: one of the two files.</param>
/// <param name="Offset">The first damaged byte, from the beginning of the record or the file.</param>
/// <param name="Bytes">So many bytes are inverted, up to the end of the record or the file; 0: one bit is.</param>
/// <param name="IsIdentity">The file is the one that says which directory it is.</param>
internal sealed record NamedDamageStep(int Node, long? Entry, int Offset, int Bytes, bool IsIdentity = false) : NodeStep(Node);
