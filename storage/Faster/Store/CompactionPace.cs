namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// Keeps the writer from outrunning a compaction, because the files could otherwise grow without limit (S3). After an initial allowance, the writer may add
/// one byte for every two that have been compacted. So it waits for only a few pages at a time, however large the files are.
/// </summary>
internal sealed class CompactionPace(long leadBytes)
{
    private readonly object _gate = new();
    private long _credit;
    private volatile bool _isRunning;

    /// <summary>Called by the writer to begin a compaction. Returns false if one is already in progress.</summary>
    public bool TryBegin()
    {
        if (_isRunning) return false;
        lock (_gate) (_credit, _isRunning) = (leadBytes, true);
        return true;
    }

    /// <summary>Called by the writer after it has written bytes. Blocks while the writer is too far ahead of the compaction.</summary>
    public void OnWritten(long bytes)
    {
        if (!_isRunning) return;
        lock (_gate)
        {
            _credit -= bytes;
            while (_isRunning && _credit < 0) Monitor.Wait(_gate);
        }
    }

    public void OnCompacted(long bytes)
    {
        lock (_gate)
        {
            _credit += bytes / 2;
            Monitor.Pulse(_gate);
        }
    }

    public void End()
    {
        lock (_gate)
        {
            _isRunning = false;
            Monitor.Pulse(_gate);
        }
    }
}
