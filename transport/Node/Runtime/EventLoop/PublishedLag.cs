using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;

namespace DEngine.Runtime.EventLoop;

/// <summary>Shows the node's <see cref="LagTracker"/> to any thread. Two values may be of neighbouring passes.</summary>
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

    /// <summary>How much of the received state has been read.</summary>
    public long BuiltBytes => Volatile.Read(ref _builtBytes);

    public long StateBytes => Volatile.Read(ref _stateBytes);

    /// <summary>Counts the bytes that a restore reads. The snapshots' thread.</summary>
    public SnapshotRestore Follow(SnapshotRestore restore)
    {
        Volatile.Write(ref _builtBytes, 0);
        restore.OnProgress = bytes => Volatile.Write(ref _builtBytes, bytes);
        return restore;
    }

    /// <summary>Loop thread.</summary>
    public void Update(LagTracker lag)
    {
        Volatile.Write(ref _targetIndex, lag.TargetIndex);
        Volatile.Write(ref _receivedBytes, lag.ReceivedBytes);
        Volatile.Write(ref _stateBytes, lag.StateBytes);
        _stage = lag.Stage;
    }
}
