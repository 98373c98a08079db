namespace DEngine.Network;

/// <summary>
/// Lets one line a while through for each key, and counts what it holds back: a port that is scanned must not fill the log, and a fault that comes later
/// must not stay hidden behind the first one. Any thread.
/// </summary>
/// <param name="interval">Between two lines for one key.</param>
/// <param name="keysMax">Remembered at most; beyond it all are forgotten.</param>
internal sealed class Throttle<TKey>(TimeSpan interval, int keysMax = 1024)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, (TimeSpan SaidAt, int HeldBack)> _keys = [];

    /// <summary>Whether this may be said now.</summary>
    /// <param name="key">The peer or address that it is about.</param>
    /// <param name="now">On any monotonic clock, always the same.</param>
    /// <param name="heldBack">How many were not said since the last that was.</param>
    public bool IsDue(TKey key, TimeSpan now, out int heldBack)
    {
        lock (_gate)
        {
            heldBack = 0;
            if (_keys.TryGetValue(key, out (TimeSpan SaidAt, int HeldBack) known))
            {
                if (now - known.SaidAt < interval)
                {
                    _keys[key] = (known.SaidAt, known.HeldBack + 1);
                    return false;
                }

                heldBack = known.HeldBack;
            }
            else if (_keys.Count >= keysMax)
            {
                _keys.Clear();
            }

            _keys[key] = (now, 0);
            return true;
        }
    }
}
