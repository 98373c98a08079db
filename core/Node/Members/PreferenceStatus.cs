using DEngine.Core.Output;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>Whether a member is a preferred leader and, if the leader is not one, why leadership has not moved to that member.</summary>
internal enum PreferenceStatus : byte
{
    NotPreferred,

    /// <summary>The member is preferred, and no transfer is due from this node, because it does not lead or is preferred itself.</summary>
    Preferred,

    /// <summary>
    /// The member is healthy. The leader is waiting until it has been healthy for long enough, or for the end of the backoff, a membership change or a snapshot
    /// transfer.
    /// </summary>
    Waiting,

    /// <summary>This leader was chosen by an admin request to transfer leadership.</summary>
    Suspended,

    NotVoter,
    Unreachable,
    DiskFull,

    /// <summary>The member lacks recent entries, has not applied them, or has a different state.</summary>
    Behind,

    /// <summary>One of the application's state machines is halted or missing on the member.</summary>
    StateMachineUnavailable,
}

/// <summary>Reports that a leader is stopping its leader services in order to transfer leadership to a preferred node.</summary>
/// <param name="Target">The preferred node.</param>
/// <param name="IsFrequent">Whether this node has already made several attempts since its backoff was last reset.</param>
internal sealed record MovingToPreferredLeader(NodeId Target, bool IsFrequent = false) : NodeEvent;

/// <summary>Reports that a leader that is not preferred keeps leadership for a time, because an admin request transferred leadership to it.</summary>
internal sealed record PreferenceSuspended(TimeSpan Duration) : NodeEvent;

/// <summary>Reports that a preferred leader is not a member, or is a witness.</summary>
internal sealed record PreferredLeaderUnknown(NodeId Node) : NodeEvent;
