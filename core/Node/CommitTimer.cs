namespace DEngine.Core.Nodes;

/// <summary>
/// Measures the time from the pass that appends an entry to the end of the pass that applies it. It samples one entry at a time, so its cost does not grow with
/// the number of writes. The result is only for monitoring.
/// </summary>
internal sealed class CommitTimer
{
    /// <summary>The last log index at the previous pass. Its initial value ensures that the entries present at startup are not timed.</summary>
    private long _lastIndex = long.MaxValue;

    /// <summary>The index of the entry that is being timed, or 0 if there is none.</summary>
    private long _timedIndex;
    private TimeSpan _appendedAt;

    public long Count { get; private set; }

    public TimeSpan Total { get; private set; }

    /// <returns>True if the timed entry has been applied, in which case the caller must call <see cref="Stop"/>.</returns>
    public bool OnPass(TimeSpan beganAt, long lastIndex, long appliedIndex)
    {
        if (lastIndex < _timedIndex) _timedIndex = 0;
        if (_timedIndex == 0 && lastIndex > _lastIndex) (_timedIndex, _appendedAt) = (lastIndex, beganAt);
        _lastIndex = lastIndex;
        return _timedIndex != 0 && appliedIndex >= _timedIndex;
    }

    public void Stop(TimeSpan now) => (Count, Total, _timedIndex) = (Count + 1, Total + (now - _appendedAt), 0);
}
