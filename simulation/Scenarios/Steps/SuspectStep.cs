namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The node finds that the connection from its leader was reset, although the leader may still be running. No frame is lost.</summary>
internal sealed record SuspectStep(int Node) : NodeStep(Node);
