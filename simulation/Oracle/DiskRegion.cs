using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Oracle;

/// <summary>The purpose of a region of a file. The roles of log records have the numbers that docs/internals/wal-format.md gives them.</summary>
internal enum RegionRole : byte
{
    Header,
    Entry,
    Vote,
    Cut,
    Restart,
    Drop,
    Life,
    Lost,
    Fill,
    Copy,
    SnapshotHeader,
    SnapshotChunk,
    SnapshotEnd,
}

/// <summary>A region of a file that is covered by one checksum.</summary>
/// <param name="File">The current name of the file.</param>
/// <param name="Offset">The offset of the region's first byte.</param>
/// <param name="Length">The length in bytes.</param>
/// <param name="Role">The purpose of the region.</param>
/// <param name="Position">The term and index fields, as they were written.</param>
/// <param name="WrongBits">The number of bits that differ from what was written.</param>
internal sealed record DiskRegion(string File, int Offset, int Length, RegionRole Role, LogPosition Position, int WrongBits)
{
    /// <summary>For a region of the log, an address that orders it among all the log's regions.</summary>
    public long Address { get; init; }

    /// <summary>
    /// Whether the preceding region is unreadable, so that a reader knows neither where this region begins nor which checksum it is chained to.
    /// </summary>
    public bool FollowsLoss { get; init; }

    public bool HoldsEntry => Role is RegionRole.Entry or RegionRole.Restart or RegionRole.Fill;

    public override string ToString() => $"{Role} {Position} at {Offset} of {File}, {WrongBits} wrong bits in {Length} bytes";
}
