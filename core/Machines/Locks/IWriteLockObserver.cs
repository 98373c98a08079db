using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>A state machine's write lock, as of the last entry that the local replica has published.</summary>
/// <param name="Lock">The lock.</param>
/// <param name="IsRunning">
/// Whether the local replica serves the state of that entry. It is false at least once whenever the replica misses a command, as it does when it halts or
/// installs a snapshot.
/// </param>
/// <param name="Level">The feature level. The lock ignores requests below 0.9.</param>
internal sealed record LockView(WriteLock Lock, bool IsRunning, FeatureLevel Level);

/// <summary>A state machine whose process uses its <see cref="WriteLock"/>.</summary>
internal interface IWriteLockObserver
{
    /// <summary>Called on the event loop when the view has changed, after the state machine has published the commands before that change.</summary>
    void OnLockPublished(LockView view);

    /// <summary>Called periodically on the event loop. See <see cref="LockCoordinator.OnStalled"/>.</summary>
    void OnStalled(bool isStalled);

    /// <summary>Called on the event loop when the cluster has skipped a commit that was canceled, before the view shows the end of its turn.</summary>
    void OnCommitSkipped(LockRequest commit);
}
