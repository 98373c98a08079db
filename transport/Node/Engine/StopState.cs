namespace DEngine.Engine;

/// <summary>
/// Tracks whether the node has been asked to stop, has failed, or has stopped. <see cref="NodeLifetime"/> performs the shutdown. Thread-safe.
/// </summary>
internal sealed class StopState
{
    private readonly TaskCompletionSource _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _hasFailed;

    public Task Requested => _requested.Task;

    public Task Completion => _stopped.Task;

    public bool HasFailed => Volatile.Read(ref _hasFailed) != 0;

    public bool IsStopping => Requested.IsCompleted || HasFailed;

    public void Request() => _requested.TrySetResult();

    /// <summary>Marks the node as failed. Returns false if it had already failed.</summary>
    public bool TryFail() => Interlocked.Exchange(ref _hasFailed, 1) == 0;

    public void OnStopped() => _stopped.TrySetResult();
}
