using DEngine.Core.Raft;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Defines how long a node may take, by its own clock. The bounds follow from its options and are deliberately generous. They distinguish a node that is stuck
/// from one that is tuned differently, and copy no constant of the engine.
/// </summary>
internal static class Bounds
{
    /// <summary>Returns the bound for a message that a peer waits for. After this time, the peer would give up on the node.</summary>
    public static TimeSpan ForMessage(RaftOptions options) => options.ElectionTimeoutMin;

    /// <summary>Returns the bound for an action that a timeout triggers, such as a campaign or a step-down.</summary>
    public static TimeSpan ForTimeout(RaftOptions options) => options.ElectionTimeoutMax * 4;

    /// <summary>Returns the duration below which a wait is no reason to give up on a disk.</summary>
    public static TimeSpan MinWaitBeforeGivingUp(RaftOptions options) => options.ElectionTimeoutMin;
}
