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
        ? $"This node is still building or checking the state of \"{Name}\". That passes by itself."
        : $"The state machine \"{Name}\" has halted on this node, and not on node {Runner.Value}: "
            + (Fault.Kind == HaltKind.Outdated ? Fault.Cause : $"the node's log says what has happened at entry {Fault.Index}")
            + ". Stop no other node until this one is ready. "
            + (IsCovered ? "It has taken the state of a member, which mends no code. If this release is right, restart the node. If not," : "If it stays halted,")
            + $" give it the release of the application that node {Runner.Value} runs.";
}

/// <summary>A state machine keeps this node from being ready; without a halt, none does any more.</summary>
internal sealed record LoneHaltChanged(LoneHalt? Halt) : NodeEvent;
