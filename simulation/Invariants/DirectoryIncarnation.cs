using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// One incarnation of a data directory, linked to the earlier ones. It represents what a node that runs on the directory may remember. Two copies of a
/// directory share part of their past.
/// </summary>
/// <param name="directory">The identity of the directory.</param>
/// <param name="incarnation">The node's own identifier for this incarnation.</param>
/// <param name="before">The previous incarnation, or null if there was none.</param>
internal sealed class DirectoryIncarnation(NodeIdentity directory, Incarnation incarnation, DirectoryIncarnation? before)
{
    public NodeIdentity Directory { get; } = directory;

    public Incarnation Incarnation { get; } = incarnation;

    /// <summary>
    /// Whether this incarnation runs on a stale copy of the directory. Another copy has since sent votes or acknowledgments that this one does not know about.
    /// </summary>
    public bool IsStaleCopy { get; init; }

    /// <summary>Whether this incarnation runs on another cluster's directory.</summary>
    public bool IsFromOtherCluster { get; init; }

    /// <summary>The number of times that the node's disk had lost data when this incarnation began.</summary>
    public int Losses { get; init; }

    /// <summary>Returns true if this incarnation is <paramref name="other"/> or descends from it.</summary>
    public bool Continues(DirectoryIncarnation other)
    {
        for (DirectoryIncarnation? current = this; current is not null; current = current.Before)
        {
            if (current == other) return true;
        }

        return false;
    }

    private DirectoryIncarnation? Before { get; } = before;
}
