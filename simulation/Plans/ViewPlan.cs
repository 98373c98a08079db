namespace DEngine.Simulation.Plans;

/// <summary>The slow readers of a run.</summary>
/// <param name="Readers">The number of concurrent readers on each node.</param>
/// <param name="RetainedBytesMax">
/// The number of bytes that the readers' views may retain in memory, and on disk, before the node revokes them. 0 selects the node's own limits.
/// </param>
internal readonly record struct ViewPlan(int Readers, int RetainedBytesMax);
