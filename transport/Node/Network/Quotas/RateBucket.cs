namespace DEngine.Network.Quotas;

/// <summary>A token bucket for one user's requests. It holds one second's worth of tokens, and starts full. Thread-safe.</summary>
internal sealed class RateBucket
{
    private readonly Lock _gate = new();

    /// <summary>The number of tokens that have been taken and not yet refilled.</summary>
    private double _missing;
    private TimeSpan _filledAt;
    private (long Second, long Count, long CountBefore) _taken;

    public bool TryTake(long perSecond, TimeSpan now)
    {
        lock (_gate)
        {
            // Another thread may have read the clock later, but taken the lock first.
            if (now > _filledAt) (_missing, _filledAt) = (Math.Max(0, Math.Min(_missing, perSecond) - ((now - _filledAt).TotalSeconds * perSecond)), now);
            if (_missing + 1 > perSecond) return false;
            _missing++;
            MoveTo(now);
            _taken.Count++;
            return true;
        }
    }

    /// <summary>Returns the number of requests that were allowed during the last full second.</summary>
    public long RateAt(TimeSpan now)
    {
        lock (_gate)
        {
            MoveTo(now);
            return _taken.CountBefore;
        }
    }

    private void MoveTo(TimeSpan now)
    {
        long second = now.Ticks / TimeSpan.TicksPerSecond;
        if (second > _taken.Second) _taken = (second, 0, second == _taken.Second + 1 ? _taken.Count : 0);
    }
}
