namespace DEngine.Network.Quotas;

/// <summary>A token bucket for one user's requests. It holds the tokens of one second, and begins full. Any thread.</summary>
internal sealed class RateBucket
{
    private readonly Lock _gate = new();

    /// <summary>Tokens that have been taken and have not come back.</summary>
    private double _missing;
    private TimeSpan _filledAt;
    private (long Second, long Count, long CountBefore) _taken;

    public bool TryTake(long perSecond, TimeSpan now)
    {
        lock (_gate)
        {
            // Another thread may have read the clock later, and have come here first.
            if (now > _filledAt) (_missing, _filledAt) = (Math.Max(0, Math.Min(_missing, perSecond) - ((now - _filledAt).TotalSeconds * perSecond)), now);
            if (_missing + 1 > perSecond) return false;
            _missing++;
            MoveTo(now);
            _taken.Count++;
            return true;
        }
    }

    /// <summary>The requests that were let in during the last whole second.</summary>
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
