namespace DEngine.Core.Replication;

/// <summary>Measures how long a member takes to acknowledge one kind of message. Only one message is timed at a time.</summary>
internal sealed class AckLag
{
    /// <summary>A new sample has a weight of one over this number in the moving average.</summary>
    private const int Smoothing = 8;

    /// <summary>A response is late once it has taken more than this many times the average.</summary>
    private const int LateFactor = 2;

    private (long Mark, TimeSpan SentAt)? _timed;
    private TimeSpan? _mean;

    /// <summary>
    /// Returns the average latency, or a higher value while a response is late. Returns <see cref="TimeSpan.MaxValue"/> before the first response.
    /// </summary>
    public TimeSpan At(TimeSpan now) =>
        _mean is not { } mean ? TimeSpan.MaxValue : (now - _timed?.SentAt) / LateFactor is { } waited && waited > mean ? waited : mean;

    /// <param name="mark">The index, ticket or round that identifies the message.</param>
    /// <param name="now">The time of the pass.</param>
    public void OnSent(long mark, TimeSpan now) => _timed ??= (mark, now);

    public void OnAcknowledged(long mark, TimeSpan now)
    {
        if (_timed is not { } timed || mark < timed.Mark) return;
        TimeSpan took = now - timed.SentAt;
        (_timed, _mean) = (null, _mean is { } mean ? mean + ((took - mean) / Smoothing) : took);
    }
}
