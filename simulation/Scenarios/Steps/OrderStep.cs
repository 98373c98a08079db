namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>What an operator orders.</summary>
internal enum OrderVerb
{
    Join,

    /// <summary>A join with an address at which no node is.</summary>
    Misjoin,

    Change,

    Transfer,
}

/// <summary>An operator gives an order at any node, which carries it to the leader.</summary>
/// <param name="Node">The node that is asked.</param>
/// <param name="Verb">What is ordered.</param>
/// <param name="Changes">The nodes that it is about; only a change looks at what they become.</param>
/// <param name="Patience">How long the node tries.</param>
internal sealed record OrderStep(int Node, OrderVerb Verb, IReadOnlyList<MemberChange> Changes, TimeSpan Patience) : NodeStep(Node);
