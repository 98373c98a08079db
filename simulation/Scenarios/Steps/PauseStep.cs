namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The process is paused for a while. It keeps its in-memory state.</summary>
internal sealed record PauseStep(int Node, TimeSpan Duration) : NodeStep(Node);

/// <summary>A paused process resumes.</summary>
internal sealed record ResumeStep(int Node) : NodeStep(Node);

/// <summary>The process gets little processor time for a while.</summary>
/// <param name="Node">The node that is slowed down.</param>
/// <param name="Factor">The factor by which everything takes longer.</param>
/// <param name="Duration">How long the slowdown lasts.</param>
internal sealed record SlowStep(int Node, int Factor, TimeSpan Duration) : NodeStep(Node);
