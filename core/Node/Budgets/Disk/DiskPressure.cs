namespace DEngine.Core.DiskSpace;

/// <summary>What a node cannot do for lack of disk space. The numbers are those of the metric <c>dengine_disk_pressure</c>.</summary>
internal enum DiskPressure
{
    None = 0,

    /// <summary>New data is refused, because of this node's disk or of those that a commit needs. Deletions go on.</summary>
    RefusesGrowth = 1,

    /// <summary>The reserve for deletions is used up too, as a rule by another program's files. Every write is refused.</summary>
    Full = 2,

    /// <summary>The node is behind, and the state that its leader sends does not fit beside its own.</summary>
    NoRoomForState = 3,
}
