namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>An image is taken of the node's directory as it is at this instant, whether its process runs or not. The last one is kept.</summary>
internal sealed record ImageStep(int Node) : NodeStep(Node);

/// <summary>The process ends, and starts again after a while on the image that was taken of its directory; without one, on what it has.</summary>
/// <param name="Node">Which.</param>
/// <param name="Down">How long the process is down.</param>
/// <param name="IsPartial">The file that says which directory it is, in which life, stays as it is.</param>
internal sealed record RollbackStep(int Node, TimeSpan Down, bool IsPartial = false) : NodeStep(Node);

/// <summary>The process ends, and starts again after a while on a copy of what another node's directory is at this instant.</summary>
/// <param name="Node">Whose process ends.</param>
/// <param name="From">Whose directory is copied, by position.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record MisplaceStep(int Node, int From, TimeSpan Down) : NodeStep(Node);

/// <summary>Two processes end, and each starts again after a while on the directory of the other.</summary>
internal sealed record SwapStep(int Node, int Other, TimeSpan Down) : NodeStep(Node);

/// <summary>
/// The process ends, and starts again after a while on the directory that the same node has in another cluster of the same name: it was formed apart from this
/// one, and has a history of its own.
/// </summary>
/// <param name="Node">Whose process ends.</param>
/// <param name="Entries">How many entries were proposed in that cluster.</param>
/// <param name="Term">The term in which it was formed, or a later one.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record EstrangeStep(int Node, int Entries, long Term, TimeSpan Down) : NodeStep(Node);

/// <summary>An operator takes a backup of a node. It is restored into a new cluster, and judged, when the run ends.</summary>
/// <param name="Node">Of which.</param>
/// <param name="IsOfDirectory">Of its data directory, as if its process had just ended; otherwise of what the running node has applied.</param>
internal sealed record BackupStep(int Node, bool IsOfDirectory) : NodeStep(Node);

/// <summary>The process ends, and starts again after a while on a directory that is restored from the latest backup; without one, nothing happens.</summary>
/// <param name="Node">Whose process ends.</param>
/// <param name="IsFormed">The directory has been part of a new cluster since.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record RestoreStep(int Node, bool IsFormed, TimeSpan Down) : NodeStep(Node);
