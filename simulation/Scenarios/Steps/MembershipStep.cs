using DEngine.Core.Members;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>An operator asks a node to change the membership.</summary>
/// <param name="Node">The node that is asked.</param>
/// <param name="Changes">The requested changes.</param>
internal sealed record MembershipStep(int Node, IReadOnlyList<MemberChange> Changes) : NodeStep(Node);

/// <summary>The new role of one node, which is given by its position.</summary>
internal readonly record struct MemberChange(int Node, MembershipTarget Target);

/// <summary>The process is terminated, and restarts after a while with an empty disk.</summary>
internal sealed record WipeStep(int Node, TimeSpan Down) : NodeStep(Node);
