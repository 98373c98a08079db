using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>Loads one of the node's own snapshots. The result is <see cref="SnapshotResult.Reloaded"/>. A failure stops the node.</summary>
internal sealed record ReloadRequest(SnapshotId Snapshot, Func<SnapshotRestore> BeginRestore) : SnapshotRequest;
