namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>
/// One thing that is done to the simulated world from outside, at an instant: a fault, or a client's operation. Says everything about itself, so
/// that a recorded step can be done again. Nodes and clients are named by position, from 0.
/// </summary>
internal abstract record Step
{
    /// <summary>The node or client concerned, by position; -1 for several.</summary>
    public virtual int Subject => -1;
}

/// <summary>A step that befalls one node.</summary>
internal abstract record NodeStep(int Node) : Step
{
    public override int Subject => Node;
}

/// <summary>A step of one client, or one that befalls it.</summary>
internal abstract record ClientStep(int Client) : Step
{
    public override int Subject => Client;
}

/// <summary>How long something lasts that nothing ends but another step.</summary>
internal static class Lasting
{
    public static readonly TimeSpan Forever = TimeSpan.FromDays(3650);
}

/// <summary>An operator asks the node to hand leadership over.</summary>
/// <param name="Node">The node that is asked.</param>
/// <param name="Target">The new leader, by position; -1: the one that the leader picks.</param>
internal sealed record TransferStep(int Node, int Target) : NodeStep(Node);

/// <summary>Commands that no client waits for are put into the node's log, if it leads.</summary>
internal sealed record ProposeStep(int Node, int Count) : NodeStep(Node);

/// <summary>An operator asks the node for a snapshot of what it has applied.</summary>
internal sealed record SaveSnapshotStep(int Node) : NodeStep(Node);

/// <summary>An operator orders the node to go on although what it has acknowledged may be lost.</summary>
internal sealed record AcceptLossStep(int Node) : NodeStep(Node);
