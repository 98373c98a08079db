namespace DEngine.StateMachines;

/// <summary>Tells callers how far a database's thread is behind its node. Both indexes stay 0 for any other state machine. Thread-safe.</summary>
internal sealed class BacklogProgress
{
    private TaskCompletionSource? _next;
    private long _acceptedIndex, _finishedIndex;

    /// <summary>The entry of the newest step that the replica has been given.</summary>
    public long AcceptedIndex => Volatile.Read(ref _acceptedIndex);

    /// <summary>The published state contains every step up to this entry.</summary>
    public long FinishedIndex => Volatile.Read(ref _finishedIndex);

    /// <summary>A task that completes at the next <see cref="Wake"/>. Get it before reading what it waits for, so that no change is missed.</summary>
    public Task Next
    {
        get
        {
            var created = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return (Interlocked.CompareExchange(ref _next, created, null) ?? created).Task;
        }
    }

    /// <summary>Call it only on the event loop.</summary>
    public void Update(long acceptedIndex, long finishedIndex)
    {
        Volatile.Write(ref _acceptedIndex, acceptedIndex);
        if (finishedIndex == _finishedIndex) return;
        Volatile.Write(ref _finishedIndex, finishedIndex);
        Wake();
    }

    public void Wake() => Interlocked.Exchange(ref _next, null)?.SetResult();
}
