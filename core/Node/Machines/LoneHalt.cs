using DEngine.Core.Output;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>This node does not run a state machine that another member has run all along. The node is not ready then, so that a rollout stops here.</summary>
/// <param name="Name">Of the state machine.</param>
/// <param name="Runner">One such member.</param>
/// <param name="Fault">Null: the replica is building or checking its state, and may still halt.</param>
/// <param name="IsCovered">The replica runs with a peer's state, so its code has never got past the fault.</param>
internal sealed record LoneHalt(string Name, NodeId Runner, MachineFault? Fault, bool IsCovered)
{
    /// <summary>What has happened, and what to do. Probes need no login, so it quotes neither the application's exceptions nor its data.</summary>
    public string Describe() => Fault is null
        ? $"This node is still building or verifying the state of \"{Name}\". No action is needed."
        : $"The state machine \"{Name}\" has halted on this node, but not on node {Runner.Value}: "
            + (Fault.Kind == HaltKind.Outdated ? Fault.Cause : $"see this node's log output for what happened at entry {Fault.Index}")
            + ". Do not stop any other node until this one is ready. "
            + (IsCovered
                ? "The node has copied another member's state, but that does not fix its code. If this release is correct, restart the node. Otherwise,"
                : "If the state machine stays halted,")
            + $" deploy the application release that node {Runner.Value} runs to this node.";
}

/// <summary>A state machine keeps this node from being ready; without a halt, none does any more.</summary>
internal sealed record LoneHaltChanged(LoneHalt? Halt) : NodeEvent;
