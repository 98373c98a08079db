namespace DEngine.Simulation.Exemptions;

/// <summary>The exemptions under which a failed check does not fail the run. simulation/README.md gives the bound of each one. Never renumber them.</summary>
internal enum Exemption : byte
{
    /// <summary>A power loss or corruption has removed committed entries from every voter's log, and the loss has been accepted.</summary>
    CommittedEntriesLost = 1,

    /// <summary>The nodes that can start are not a quorum, and the oracle confirms that each failed startup is justified.</summary>
    NoQuorumOfDisks = 2,

    /// <summary>The nodes whose state was never incorrect are not a quorum.</summary>
    WrongStateSpread = 3,

    /// <summary>The voters that stored the entries which a witness has seen are gone.</summary>
    OnlyWitnessLeft = 4,

    /// <summary>Voters have lost their data directories, and the others cannot elect a leader.</summary>
    VotersWiped = 5,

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

    /// <summary>Every voter with data that could lead has lost a value that no other member has, so none can send its state to a node that needs it.</summary>
    NoSoundState = 13,

    /// <summary>
    /// A durable state machine is not running on any up-to-date node, and either those nodes' files are lost or the nodes are not a quorum without one that
    /// needs a snapshot.
    /// </summary>
    DurableStateLost = 14,
}
