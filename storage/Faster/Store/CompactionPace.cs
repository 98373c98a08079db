namespace DEngine.Storage.Faster.KeyValue;

/// <summary>
/// Keeps the writer from outrunning a compaction, or the files would have no bound (S3): beyond a lead, it adds one byte for two that have been compacted. So
/// it waits for a few pages at a time, however large the files are.
/// </summary>
internal sealed class CompactionPace(long leadBytes)
{
    private readonly object _gate = new();
    private long _credit;
    private volatile bool _isRunning;

    /// <summary>The writer. False: a compaction is under way already.</summary>
    public bool TryBegin()
    {
        if (_isRunning) return false;
        lock (_gate) (_credit, _isRunning) = (leadBytes, true);
        return true;
    }

    /// <summary>The writer; it waits here.</summary>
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
