namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>An operator asks for a member to be replaced by the node that now runs under its id, and keeps asking for the given time.</summary>
internal sealed record ReplaceStep(int Node, TimeSpan Timeout) : NodeStep(Node);
