namespace DEngine.Core.Nodes;

/// <summary>
/// Times entries from the pass that appends them to the end of the pass that applies them. It follows one entry at a time, so its cost does not grow with the
/// number of writes. Only people read the result.
/// </summary>
internal sealed class CommitTimer
{
    /// <summary>Entries that the node has started with are not timed.</summary>
    private long _lastIndex = long.MaxValue;

    /// <summary>0: none is being timed.</summary>
    private long _timedIndex;
    private TimeSpan _appendedAt;

    public long Count { get; private set; }

    public TimeSpan Total { get; private set; }

    /// <returns>The timed entry is applied: call <see cref="Stop"/>.</returns>
    public bool OnPass(TimeSpan beganAt, long lastIndex, long appliedIndex)
    {
        if (lastIndex < _timedIndex) _timedIndex = 0;
        if (_timedIndex == 0 && lastIndex > _lastIndex) (_timedIndex, _appendedAt) = (lastIndex, beganAt);
        _lastIndex = lastIndex;
        return _timedIndex != 0 && appliedIndex >= _timedIndex;
    }

    public void Stop(TimeSpan now) => (Count, Total, _timedIndex) = (Count + 1, Total + (now - _appendedAt), 0);
}
