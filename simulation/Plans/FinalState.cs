namespace DEngine.Simulation.Plans;

/// <summary>The state in which a node is left when the safety phase ends. A quorum of the nodes is healthy, but the others need not be.</summary>
internal enum FinalState : byte
{
    /// <summary>The node is up, and connected to every other healthy node.</summary>
    Whole,

    /// <summary>The node's process is not running.</summary>
    Down,

    /// <summary>The node sends messages, but does not receive any.</summary>
    Deaf,

    /// <summary>The node receives messages, but does not send any.</summary>
    Mute,

    /// <summary>The node runs, but is isolated from the others.</summary>
    CutOff,

    /// <summary>The node is connected to only one other node.</summary>
    OneLink,

    /// <summary>The node's process is paused permanently. Connections to it stay open.</summary>
    Frozen,

    /// <summary>The node's disk hangs permanently, while the rest of the node keeps running.</summary>
    DiskHangs,
}
