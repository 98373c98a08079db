namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// Counts the reads in progress, so that a volume can be closed while it has readers. FASTER's memory must not be freed during a read. Thread-safe.
/// </summary>
internal sealed class ActiveReads
{
    private readonly object _gate = new();
    private int _count;
    private bool _isClosed;

    /// <exception cref="ObjectDisposedException">The volume has been closed.</exception>
    public void Enter()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, typeof(FasterKeyValueStore));
            _count++;
        }
    }

    public void Leave()
    {
        lock (_gate)
        {
            if (--_count == 0 && _isClosed) Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Rejects further reads, and waits for those in progress.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            while (_count > 0) Monitor.Wait(_gate);
        }
    }
}
