using DEngine.Protocol.Primitives;

namespace DEngine.Core.Elections;

/// <summary>
/// The state of a leadership transfer (thesis §3.10). The leader accepts no proposals during a transfer, so every transfer has a deadline (BUGS T1).
/// </summary>
internal sealed class LeadershipTransfer
{
    private TimeSpan _deadline;

    /// <summary>The node to which leadership is being transferred, or none if no transfer is in progress.</summary>
    public NodeId Target { get; private set; }

    public bool IsInProgress => !Target.IsNone;

    /// <summary>When the transfer times out, or null if none is in progress.</summary>
    public TimeSpan? Deadline => IsInProgress ? _deadline : null;

    public void Begin(NodeId target, TimeSpan deadline)
    {
        Invariant.Holds(!IsInProgress, "only one leadership transfer runs at a time", Target, target);
        Invariant.Holds(!target.IsNone, "a leadership transfer has a target");
        Target = target;
        _deadline = deadline;
    }

    /// <summary>Aborts the transfer, because the target has not taken over in time.</summary>
    public void End() => Target = NodeId.None;

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(NodeId self) => Invariant.Holds(Target != self, "a leader does not transfer leadership to itself", Target, self);
}
