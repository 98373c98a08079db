namespace DEngine.Network;

/// <summary>
/// Allows one log message per interval for each key, and counts the ones that it suppresses. A port scan must not fill the log, and a later fault must not stay
/// hidden by the first one. Thread-safe.
/// </summary>
/// <param name="interval">The minimum time between two messages for the same key.</param>
/// <param name="keysMax">The maximum number of keys to remember. When it is exceeded, all keys are forgotten.</param>
internal sealed class Throttle<TKey>(TimeSpan interval, int keysMax = 1024)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, (TimeSpan SaidAt, int HeldBack)> _keys = [];

    /// <summary>Returns whether a message may be logged now.</summary>
    /// <param name="key">The peer or address that the message is about.</param>
    /// <param name="now">The current time on a monotonic clock, which must be the same clock in every call.</param>
    /// <param name="heldBack">The number of messages that were suppressed since the last one that was logged.</param>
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
