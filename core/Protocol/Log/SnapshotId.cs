using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Log;

/// <summary>
/// Identifies a snapshot and its exact contents. If two nodes hold byte-identical snapshots, the IDs are equal too, so one node can finish a transfer that the
/// other started.
/// </summary>
/// <param name="Last">The position of the last entry that the snapshot includes, or <see cref="LogPosition.Origin"/> if there is no snapshot.</param>
/// <param name="Bytes">The total length of the snapshot in bytes, at least 1.</param>
/// <param name="Checksum">The CRC-32C checksum of the whole snapshot.</param>
public readonly record struct SnapshotId(LogPosition Last, long Bytes, uint Checksum)
{
    /// <summary>Gets whether this value means that there is no snapshot.</summary>
    public bool IsNone => Last == LogPosition.Origin;

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "no snapshot" : $"snapshot {Last} ({Bytes} bytes, {Checksum:x8})";
}
