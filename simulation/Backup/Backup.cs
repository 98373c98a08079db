using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Backups;

/// <summary>A backup, and what it must hold.</summary>
/// <param name="Of">The node that it was taken of.</param>
/// <param name="Bytes">The file.</param>
/// <param name="Entries">All from index 1 up to its end, as their leaders have appended them.</param>
internal sealed record Backup(NodeId Of, byte[] Bytes, IReadOnlyList<Entry> Entries)
{
    public LogPosition Last => Entries[^1].Position;

    public override string ToString() => $"the backup of {Of} up to {Last}";
}
