namespace DEngine.Storage.Snapshots;

/// <summary>The position of a <see cref="SnapshotReader"/>, with everything that another reader needs to continue from there.</summary>
internal readonly record struct SnapshotMark(long VerifiedBytes, uint Checksum, long Chunks, bool IsComplete);
