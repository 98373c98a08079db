using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine;

/// <summary>
/// The exception that is thrown when this node's state has diverged from the cluster's. The node stops, so that it serves no more reads from the incorrect
/// state. The message says how the divergence was detected, and what to do.
/// </summary>
public sealed class StateDivergedException : Exception
{
    private StateDivergedException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception for a digest that differs from that of a majority of the voters at the same entry.</summary>
    internal static StateDivergedException FromMajority(NodeId node, long index, ulong own, ulong majority) => new(
        $"The state of node {node.Value} has diverged from the majority: after entry {index} its digest is {own:x16}, but a majority of the voters has "
        + $"{majority:x16}. If the application has custom state machines, check their code first: look for an Apply that uses a clock, random numbers or "
        + "fields, or one that was changed (after `dengine upgrade`, such a bug halts only that state machine). Otherwise, check this machine's memory. "
        + "On restart, the node replays its log from its newest snapshot, which may fix the state. If it stops with this error again, remove its data "
        + "directory and replace it with a new node.");

    /// <summary>Creates the exception for a state that does not match its own digest.</summary>
    internal static StateDivergedException InMemory(ulong digest, ulong found) => new(
        $"The store is corrupted in memory: its records have digest {found:x16}, but the commands that wrote them produced {digest:x16}. Something other "
        + "than a command changed them. No snapshot was written. Check this machine's memory. On restart, the node replays its log from its newest snapshot.");
}
