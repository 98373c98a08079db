namespace DEngine.Simulation.World.Disks;

/// <summary>What a startup would find on a disk.</summary>
internal enum DiskFinding : byte
{
    /// <summary>Everything that was synced is readable.</summary>
    Intact,

    /// <summary>Part of the data is unreadable. The node starts, and is recovering.</summary>
    Corrupted,

    /// <summary>The node cannot know which node it has voted for, and does not start.</summary>
    Unusable,
}
