namespace DEngine.Core.DiskSpace;

/// <summary>What a node cannot do for lack of disk space. The values are those of the metric <c>dengine_disk_pressure</c>.</summary>
internal enum DiskPressure
{
    None = 0,

    /// <summary>New data is rejected, because of this node's disk or the disks that a commit needs. Deletions are still accepted.</summary>
    RejectsGrowth = 1,

    /// <summary>The reserve for deletions is used up too, usually by another program's files. Every write is rejected.</summary>
    Full = 2,

    /// <summary>The node lags behind, and the state that its leader sends does not fit on disk in addition to its own.</summary>
    NoSpaceForState = 3,
}
