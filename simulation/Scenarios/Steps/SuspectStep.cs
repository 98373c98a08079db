namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The node finds the connection from its leader reset, although the leader may run. No frame is lost.</summary>
internal sealed record SuspectStep(int Node) : NodeStep(Node);
