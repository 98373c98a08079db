using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>Fake snapshots that have no content, only a last position, and that are either readable or corrupted.</summary>
/// <param name="snapshots">The snapshots, oldest first.</param>
/// <param name="corrupted">The last positions of the snapshots that cannot be read.</param>
internal sealed class NamedSnapshots(List<SnapshotId> snapshots, HashSet<LogPosition> corrupted) : ISnapshotStorage
{
    private static InvalidOperationException Unused => new("a log's lives have no content of snapshots");

    public SnapshotId Open() => snapshots.Count > 0 ? snapshots[^1] : default;

    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore) =>
        corrupted.Contains(snapshot.Last) ? throw new StorageDamagedException($"{snapshot} cannot be read") : snapshot;

    public SnapshotId OlderThan(SnapshotId snapshot) => snapshots.LastOrDefault(other => other.Last.Index < snapshot.Last.Index);

    public void SetAside(SnapshotId snapshot)
    {
        snapshots.Remove(snapshot);
        corrupted.Remove(snapshot.Last);
    }

    public void Remove(SnapshotId snapshot) => SetAside(snapshot);

    public void BeginWrite(LogPosition last, FeatureLevel level = default) => throw Unused;

    public void Write(SnapshotSection section, ReadOnlySpan<byte> piece) => throw Unused;

    public SnapshotId FinishWrite() => throw Unused;

    public void DropWrite() => throw Unused;

    public int Read(SnapshotId snapshot, long offset, Span<byte> bytes) => throw Unused;

    public long BeginReceive(SnapshotId snapshot) => throw Unused;

    public void Receive(ReadOnlySpan<byte> bytes) => throw Unused;

    public SnapshotCheck FinishReceive(SnapshotRestore restore) => throw Unused;

    public void DropReceivedBefore(long index) => throw Unused;

    public void Retain(int count) => throw Unused;

    public void Dispose()
    {
    }
}
