namespace DEngine.Core.Replication;

/// <summary>How long a member takes to answer one kind of message. One at a time is timed.</summary>
internal sealed class AckLag
{
    /// <summary>A new sample is this part of the mean.</summary>
    private const int Smoothing = 8;

    /// <summary>An answer that has taken so many times the usual is late.</summary>
    private const int LateFactor = 2;

    private (long Mark, TimeSpan SentAt)? _timed;
    private TimeSpan? _mean;

    /// <summary>The usual time, or more while an answer is late; <see cref="TimeSpan.MaxValue"/> before the first answer.</summary>
    public TimeSpan At(TimeSpan now) => _mean is not { } mean ? TimeSpan.MaxValue : (now - _timed?.SentAt) / LateFactor is { } waited && waited > mean ? waited : mean;

    /// <param name="mark">An index, a ticket or a round.</param>
    /// <param name="now">The instant of the pass.</param>
    public void OnSent(long mark, TimeSpan now) => _timed ??= (mark, now);

    public void OnAcknowledged(long mark, TimeSpan now)
    {
        if (_timed is not { } timed || mark < timed.Mark) return;
        TimeSpan took = now - timed.SentAt;
        (_timed, _mean) = (null, _mean is { } mean ? mean + ((took - mean) / Smoothing) : took);
    }
}
