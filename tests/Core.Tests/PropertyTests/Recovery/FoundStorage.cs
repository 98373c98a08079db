using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>A fake log and snapshot store that serve generated contents, and record what startup does to them and to restored states.</summary>
/// <param name="found">The result of opening the log.</param>
/// <param name="entries">The entries in the log.</param>
/// <param name="snapshots">The snapshots, newest first.</param>
internal sealed class FoundStorage(LogRecovery found, Entry[] entries, FoundStorage.Snapshot[] snapshots) : ILogStorage, ISnapshotStorage, IStateMachine
{
    private readonly List<State> _states = [];

    /// <summary>What was changed, in order.</summary>
    public List<string> Changes { get; } = [];

    /// <summary>The snapshots whose states have not been disposed of.</summary>
    public IEnumerable<SnapshotId> Restored => _states.Where(state => !state.IsDisposed).Select(state => state.Of);

    public static string CorruptionOf(SnapshotId snapshot) => $"{snapshot.Last} is damaged";

    public static string Written(RecoveryReason? recovery, long? cutFrom, long restartsBehind) =>
        $"write {recovery}, cut from {cutFrom} behind {restartsBehind}";

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
    {
        Array.ForEach(entries, onEntry);
        return found;
    }

    public void Write(PersistBatch batch) => Changes.Add(Written(batch.Recovery, batch.TruncateFrom, batch.RestartsAfter));

    public void Sync() => Changes.Add("sync");

    public SnapshotId Open() => snapshots.FirstOrDefault()?.Id ?? default;

    public SnapshotId OlderThan(SnapshotId snapshot) => snapshots.FirstOrDefault(other => other.Id.Last.Index < snapshot.Last.Index)?.Id ?? default;

    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore)
    {
        Snapshot stored = snapshots.Single(other => other.Id == snapshot);
        if (stored.IsCorrupted) throw new StorageDamagedException(CorruptionOf(snapshot));
        ((State)restore.State).Of = snapshot;
        if (LogTree.MembersOf(stored.Path) is { } members) restore.Read(SnapshotSection.Membership, MembershipFormat.Write(members));
        return snapshot;
    }

    public void SetAside(SnapshotId snapshot) => Changes.Add($"set aside {snapshot.Last}");

    public void Remove(SnapshotId snapshot) => Changes.Add($"remove {snapshot.Last}");

    public IStateRestore BeginRestore()
    {
        _states.Add(new State());
        return _states[^1];
    }

    public void Dispose() => Changes.Add("dispose");

    public void BeginWrite(LogPosition last, FeatureLevel level = default) => throw new NotSupportedException();

    public void Write(SnapshotSection section, ReadOnlySpan<byte> piece) => throw new NotSupportedException();

    public SnapshotId FinishWrite() => throw new NotSupportedException();

    public void DropWrite() => throw new NotSupportedException();

    public int Read(SnapshotId snapshot, long offset, Span<byte> bytes) => throw new NotSupportedException();

    public long BeginReceive(SnapshotId snapshot) => throw new NotSupportedException();

    public void Receive(ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

    public SnapshotCheck FinishReceive(SnapshotRestore restore) => throw new NotSupportedException();

    public void DropReceivedBefore(long index) => throw new NotSupportedException();

    public void Retain(int count) => throw new NotSupportedException();

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => throw new NotSupportedException();

    public void Publish(long appliedIndex) => throw new NotSupportedException();

    public IStateCapture Capture() => throw new NotSupportedException();

    public void Restore(IStateRestore restore, long appliedIndex) => throw new NotSupportedException();

    /// <param name="Path">The entries that the snapshot covers. An empty path represents a missing snapshot.</param>
    /// <param name="IsCorrupted">Whether the snapshot is unreadable.</param>
    public sealed record Snapshot(Entry[] Path, bool IsCorrupted)
    {
        public SnapshotId Id => LoneNode.SnapshotAt(LogTree.LastOf(Path));
    }

    private sealed class State : IStateRestore
    {
        public SnapshotId Of { get; set; }

        public bool IsDisposed { get; private set; }

        public void Read(ReadOnlySpan<byte> piece) => throw new NotSupportedException();

        public void Dispose() => IsDisposed = true;
    }
}
