namespace DEngine.Simulation.Exemptions;

/// <summary>The exemptions under which a failed check does not fail the run. simulation/README.md gives the bound of each one. Never renumber them.</summary>
internal enum Exemption : byte
{
    /// <summary>A power loss or corruption has removed committed entries from every voter's log, and the loss has been accepted.</summary>
    CommittedEntriesLost = 1,

    /// <summary>The nodes whose state was never incorrect are not a quorum.</summary>
    WrongStateSpread = 3,

    /// <summary>An election occurs without a fault, in a run where a healthy disk may be as slow as a hanging one.</summary>
    SlowDisk = 6,

    /// <summary>An election occurs without a fault, in a run where a healthy link may take as long as an election timeout.</summary>
    SlowLink = 7,

    /// <summary>A leader counts a node toward an entry's quorum although the node has lost the entry, because the leader has not been notified yet.</summary>
    LossNotHeardOf = 8,

    /// <summary>A torn write differs from a complete record by one bit, and is treated as corruption.</summary>
    TornLikeDamage = 9,

    /// <summary>
    /// A node that belongs to no cluster yet reports that it was replaced or removed, based on a message from a node that runs on another cluster's directory.
    /// </summary>
    BlamedByOtherCluster = 11,

    /// <summary>A node keeps older snapshots that an earlier process should have removed.</summary>
    SnapshotsLeftOver = 12,
}
