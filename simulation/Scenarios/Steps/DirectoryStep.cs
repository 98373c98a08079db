namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>Takes an image (a copy) of the node's data directory as it is now, whether or not the process is running. Only the latest image is kept.</summary>
internal sealed record ImageStep(int Node) : NodeStep(Node);

/// <summary>
/// The process is terminated, and restarts after a while from the image that was taken of its data directory. If there is no image, it restarts from its
/// current directory.
/// </summary>
/// <param name="Node">The node whose directory is rolled back.</param>
/// <param name="Down">How long the process is down.</param>
/// <param name="IsPartial">Whether the identity file, which identifies the directory and its incarnation, is left unchanged.</param>
internal sealed record RollbackStep(int Node, TimeSpan Down, bool IsPartial = false) : NodeStep(Node);

/// <summary>The process is terminated, and restarts after a while from a copy of another node's data directory as it is now.</summary>
/// <param name="Node">The node whose process is terminated.</param>
/// <param name="From">The position of the node whose directory is copied.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record MisplaceStep(int Node, int From, TimeSpan Down) : NodeStep(Node);

/// <summary>Two processes are terminated, and each restarts after a while from the other's data directory.</summary>
internal sealed record SwapStep(int Node, int Other, TimeSpan Down) : NodeStep(Node);

/// <summary>
/// The process is terminated, and restarts after a while from the same node's data directory in another cluster. That cluster has the same name, but was formed
/// separately and has its own history.
/// </summary>
/// <param name="Node">The node whose process is terminated.</param>
/// <param name="Entries">How many entries were proposed in that cluster.</param>
/// <param name="Term">The term in which that cluster was formed, or a later one.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record ForeignDirectoryStep(int Node, int Entries, long Term, TimeSpan Down) : NodeStep(Node);

/// <summary>An operator takes a backup of a node. When the run ends, the backup is restored into a new cluster and checked.</summary>
/// <param name="Node">The node to back up.</param>
/// <param name="IsOfDirectory">
/// Whether the backup is taken from the node's data directory, as if its process had just ended. Otherwise it contains what the running node has applied.
/// </param>
internal sealed record BackupStep(int Node, bool IsOfDirectory) : NodeStep(Node);

/// <summary>
/// The process is terminated, and restarts after a while from a data directory that is restored from the latest backup. If there is no backup, nothing happens.
/// </summary>
/// <param name="Node">The node whose process is terminated.</param>
/// <param name="IsFormed">Whether the restored directory has been part of a new cluster since the restore.</param>
/// <param name="Down">How long the process is down.</param>
internal sealed record RestoreStep(int Node, bool IsFormed, TimeSpan Down) : NodeStep(Node);
