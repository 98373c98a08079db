namespace DEngine.Storage.Snapshots;

/// <summary>How far a <see cref="SnapshotReader"/> has come: all that another one needs to go on there.</summary>
internal readonly record struct SnapshotMark(long Sound, uint Checksum, long Chunks, bool IsWhole);
