namespace DEngine.Simulation.Plans;

/// <summary>The slow readers of a run.</summary>
/// <param name="Readers">How many read at each node at the same time.</param>
/// <param name="RetainedBytesMax">What their views may retain in memory, and on disk, before the node revokes them; 0: the node's own limits.</param>
internal readonly record struct ViewPlan(int Readers, int RetainedBytesMax);
