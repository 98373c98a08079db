using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Lets a rolling update continue past a node that has halted because it lacks the library in effect (<see cref="LibraryRule"/>). Only the update of the
/// next voter can end that halt, and an orchestrator waits for this node's readiness before it begins one.
/// </summary>
/// <remarks>
/// The node serves no queries, so it is ready only for as long as that helps: until the next voter stops, or for a limited time if none does. It is not ready
/// while the cluster is switching to its library, because it may still need the state of the voter that would be stopped next.
/// </remarks>
internal sealed class LibraryReadiness
{
    /// <summary>Twice the default interval of Docker's health checks, and six times that of Kubernetes's probes.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(1);

    private TimeSpan? _endsAt;

    /// <summary>Returns whether the node is ready despite its halt. Call it in every tick after the node's announcement has been applied.</summary>
    /// <param name="registry">The replicated metadata.</param>
    /// <param name="name">The name of the state machine.</param>
    /// <param name="node">This node.</param>
    /// <param name="fault">Why this node's replica has halted, or null if it has not.</param>
    /// <param name="isConnected">Tests whether another member is connected.</param>
    /// <param name="now">The current time.</param>
    public bool Tolerates(MachineRegistry registry, string name, NodeId node, MachineFault? fault, Predicate<NodeId> isConnected, TimeSpan now)
    {
        MachineRecord record = registry.RecordOf(name);
        if (!AwaitsNextVoter(registry, name, record, node, isConnected)) _endsAt = null;
        else if (fault?.Kind == HaltKind.Library) return now < (_endsAt ??= now + Duration);
        return false;
    }

    private static bool AwaitsNextVoter(MachineRegistry registry, string name, MachineRecord record, NodeId node, Predicate<NodeId> isConnected)
    {
        string own = registry.CodeOf(node, name)?.Library ?? "";
        if (own == record.Code.Library || LibraryRule.FindPending(registry, name, record, static _ => true) == own) return false;
        foreach (NodeId voter in registry.Voters)
        {
            if (voter != node && !isConnected(voter)) return false;
        }

        return true;
    }
}
