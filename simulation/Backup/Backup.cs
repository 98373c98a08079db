using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Backups;

/// <summary>A backup, together with the log entries whose effects it must contain.</summary>
/// <param name="Of">The node from which the backup was taken.</param>
/// <param name="Bytes">The contents of the backup file.</param>
/// <param name="Entries">All entries from index 1 to the end of the backup, as their leaders appended them.</param>
internal sealed record Backup(NodeId Of, byte[] Bytes, IReadOnlyList<Entry> Entries)
{
    public LogPosition Last => Entries[^1].Position;

    public override string ToString() => $"the backup of {Of} up to {Last}";
}
