namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The kinds of admin requests.</summary>
internal enum AdminRequestVerb
{
    Join,

    /// <summary>A join with an address at which there is no node.</summary>
    Misjoin,

    Change,

    Transfer,
}

/// <summary>An operator sends an admin request to any node, which forwards it to the leader.</summary>
/// <param name="Node">The node that is asked.</param>
/// <param name="Verb">The kind of admin request.</param>
/// <param name="Changes">The nodes that the request is about. Only a membership change uses their target roles.</param>
/// <param name="Timeout">How long the node tries.</param>
internal sealed record AdminRequestStep(int Node, AdminRequestVerb Verb, IReadOnlyList<MemberChange> Changes, TimeSpan Timeout) : NodeStep(Node);
