using DEngine.Core.Output;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Describes a state machine that this node does not run, although another member has run it all along. The node is then not ready, so that a rollout stops at
/// this node.
/// </summary>
/// <param name="Name">The name of the state machine.</param>
/// <param name="Runner">One of the members that have kept running it.</param>
/// <param name="Fault">The fault, or null if the replica is building or verifying its state and may still halt.</param>
/// <param name="IsCovered">Whether the replica runs with a state copied from a peer, in which case its own code has never got past the fault.</param>
internal sealed record LoneHalt(string Name, NodeId Runner, MachineFault? Fault, bool IsCovered)
{
    /// <summary>
    /// Describes what happened and what to do. Probes need no authentication, so the text quotes neither the application's exceptions nor its data.
    /// </summary>
    public string Describe() => Fault is null
        ? $"This node is still building or verifying the state of \"{Name}\". Do not stop any other node until this one is ready. "
            + "If the state cannot be verified, the state machine halts, and this node's log says what to do."
        : Fault.Kind == HaltKind.Library
        ? $"This node cannot apply the commands of \"{Name}\", because they need the SQLite library of node {Runner.Value}. During an update, this ends when "
            + "a majority of the voters has this node's library. Otherwise, run the same library on all nodes."
        : $"The state machine \"{Name}\" has halted on this node, but not on node {Runner.Value}: "
            + (Fault.Kind == HaltKind.Outdated ? Fault.Cause : $"see this node's log output for what happened at entry {Fault.Index}")
            + ". Do not stop any other node until this one is ready. "
            + (IsCovered
                ? "The node has copied another member's state, but that does not fix its code. If this release is correct, restart the node. Otherwise,"
                : "If the state machine stays halted,")
            + $" deploy the application release that node {Runner.Value} runs to this node.";
}

/// <summary>Reports that a state machine keeps this node from being ready or, if the halt is null, that none does any longer.</summary>
internal sealed record LoneHaltChanged(LoneHalt? Halt) : NodeEvent;
