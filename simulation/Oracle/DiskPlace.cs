using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Oracle;

/// <summary>What a part of a file is for. Those of the log's records have the numbers of docs/internals/wal-format.md.</summary>
internal enum PlaceRole : byte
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

/// <summary>Bytes of a file under one checksum.</summary>
/// <param name="File">Its present name.</param>
/// <param name="Offset">Of the first byte.</param>
/// <param name="Length">Bytes.</param>
/// <param name="Role">What they are for.</param>
/// <param name="Position">The fields term and index, as they were written.</param>
/// <param name="WrongBits">How many bits are not as they were written.</param>
internal sealed record DiskPlace(string File, int Offset, int Length, PlaceRole Role, LogPosition Position, int WrongBits)
{
    /// <summary>Of a place of the log: a number that orders all of them.</summary>
    public long Address { get; init; }

    /// <summary>The place before it cannot be read, so nothing says where it begins, nor what it is chained to.</summary>
    public bool FollowsLoss { get; init; }

    public bool HoldsEntry => Role is PlaceRole.Entry or PlaceRole.Restart or PlaceRole.Fill;

    public override string ToString() => $"{Role} {Position} at {Offset} of {File}, {WrongBits} wrong bits in {Length} bytes";
}
