namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>
/// An external event that is applied to the simulated world at one instant, such as a fault or a client operation. A step is self-contained, so a recorded step
/// can be replayed. Nodes and clients are identified by zero-based position.
/// </summary>
internal abstract record Step
{
    /// <summary>The position of the affected node or client, or -1 if there are several.</summary>
    public virtual int Subject => -1;
}

/// <summary>A step that affects one node.</summary>
internal abstract record NodeStep(int Node) : Step
{
    public override int Subject => Node;
}

/// <summary>A step that one client performs, or that affects one client.</summary>
internal abstract record ClientStep(int Client) : Step
{
    public override int Subject => Client;
}

/// <summary>Provides the duration of a fault that lasts until another step ends it.</summary>
internal static class Lasting
{
    public static readonly TimeSpan Forever = TimeSpan.FromDays(3650);
}

/// <summary>An operator asks the node to transfer leadership.</summary>
/// <param name="Node">The node that is asked.</param>
/// <param name="Target">The position of the new leader, or -1 to let the leader choose.</param>
internal sealed record TransferStep(int Node, int Target) : NodeStep(Node);

/// <summary>Appends commands that no client waits for to the node's log, if the node is the leader.</summary>
internal sealed record ProposeStep(int Node, int Count) : NodeStep(Node);

/// <summary>An operator asks the node for a snapshot of what it has applied.</summary>
internal sealed record SaveSnapshotStep(int Node) : NodeStep(Node);

/// <summary>An operator tells the node to continue although data that it has acknowledged may be lost.</summary>
internal sealed record AcceptLossStep(int Node) : NodeStep(Node);
