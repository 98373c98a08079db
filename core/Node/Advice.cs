namespace DEngine.Core.Nodes;

/// <summary>The action that a node asks its operator to take. The host converts it to a message, and the simulator's operator follows it.</summary>
internal enum Advice : byte
{
    /// <summary>The node knows of nothing that an operator has to do.</summary>
    None,

    /// <summary>Two nodes have different states, and a majority is needed to decide which is correct.</summary>
    StartAllNodes,

    /// <summary>The cluster knows this node by a different data directory. Restore that directory, or replace the member.</summary>
    Replace,

    /// <summary>The data directory contains data that must not return to the cluster. Empty it, and replace the member.</summary>
    ResetAndReplace,

    /// <summary>The node is not a member.</summary>
    Join,

    /// <summary>
    /// A majority lacks data, so no node can become the leader. Start the nodes that are down, restore missing files, and only then accept the data loss.
    /// </summary>
    RestoreMajority,

    /// <summary>The node lacks data, and a leader will send it.</summary>
    AwaitLeader,

    /// <summary>The disk is full. Delete keys and compact, or free other space on the disk.</summary>
    FreeDiskSpace,
}
