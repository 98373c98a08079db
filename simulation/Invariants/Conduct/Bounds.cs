using DEngine.Core.Raft;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// How long a node may take, by its own clock. The bounds follow from its options and are generous on purpose: they tell a node that is stuck from one that
/// is tuned differently, and copy no constant of the engine.
/// </summary>
internal static class Bounds
{
    /// <summary>For a message that a peer waits for. After this time the peer would give up on the node.</summary>
    public static TimeSpan ForMessage(RaftOptions options) => options.ElectionTimeoutMin;

    /// <summary>For what a timeout brings about, such as a campaign, a step down or the end of a transfer.</summary>
    public static TimeSpan ForTimeout(RaftOptions options) => options.ElectionTimeoutMax * 4;

    /// <summary>A silence or a wait shorter than this is no reason to give up on a quorum or a disk.</summary>
    public static TimeSpan TooShort(RaftOptions options) => options.ElectionTimeoutMin;
}
