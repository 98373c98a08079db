using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;

namespace DEngine.Runtime.EventLoop;

/// <summary>Publishes the node's <see cref="LagTracker"/> to other threads. Two values may be from adjacent passes.</summary>
internal sealed class PublishedLag
{
    private volatile LagStage _stage;
    private long _targetIndex;
    private long _receivedBytes;
    private long _builtBytes;
    private long _stateBytes;

    public LagStage Stage => _stage;

    /// <inheritdoc cref="LagTracker.TargetIndex"/>
    public long TargetIndex => Volatile.Read(ref _targetIndex);

    /// <inheritdoc cref="LagTracker.ReceivedBytes"/>
    public long ReceivedBytes => Volatile.Read(ref _receivedBytes);

    /// <summary>The number of bytes of the received state that the restore has read.</summary>
    public long BuiltBytes => Volatile.Read(ref _builtBytes);

    public long StateBytes => Volatile.Read(ref _stateBytes);

    /// <summary>Tracks the number of bytes that a restore reads. Called on the snapshot thread.</summary>
    public SnapshotRestore TrackProgress(SnapshotRestore restore)
    {
        Volatile.Write(ref _builtBytes, 0);
        restore.OnProgress = bytes => Volatile.Write(ref _builtBytes, bytes);
        return restore;
    }

    /// <summary>Publishes the tracker's current values. Call it only on the event loop.</summary>
    public void Update(LagTracker lag)
    {
        Volatile.Write(ref _targetIndex, lag.TargetIndex);
        Volatile.Write(ref _receivedBytes, lag.ReceivedBytes);
        Volatile.Write(ref _stateBytes, lag.StateBytes);
        _stage = lag.Stage;
    }
}
