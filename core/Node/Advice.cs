namespace DEngine.Core.Nodes;

/// <summary>What a node asks its operator to do. The host puts it into words, and the simulator's operator follows it.</summary>
internal enum Advice : byte
{
    /// <summary>The node knows of nothing that an operator has to do.</summary>
    None,

    /// <summary>Two states differ, and it takes a majority to decide which is right.</summary>
    StartAllNodes,

    /// <summary>The members know the node by another directory. Put that one back, or replace the member.</summary>
    Replace,

    /// <summary>The directory holds what must not come back. Empty it, and replace the member.</summary>
    ResetAndReplace,

    /// <summary>The node is not a member.</summary>
    Join,

    /// <summary>A majority lacks data, so no node can lead. Start the nodes that are down, put missing files back, and only then accept the loss.</summary>
    RestoreMajority,

    /// <summary>The node lacks data, and a leader will send it.</summary>
    AwaitLeader,

    /// <summary>The disk is full. Delete keys and compact, or free space beside the store.</summary>
    MakeRoom,
}
