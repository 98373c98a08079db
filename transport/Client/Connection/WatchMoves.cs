namespace DEngine.Connection;

/// <summary>
/// Decides whether a client switches away from a node that has no capacity for one of its watches. A switch reopens all the client's watches, and may evict
/// those of other clients. The client therefore tries each node once, and then stays for as long as the rejections have lasted so far. It is not thread-safe.
/// </summary>
internal sealed class WatchMoves
{
    private static readonly TimeSpan StayMin = TimeSpan.FromSeconds(2), StayMax = TimeSpan.FromMinutes(5);

    /// <summary>After this long without a rejection, the next one counts as the first. It is longer than the delay between a view's attempts.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(30);

    private TimeSpan _firstRejectionAt;
    private TimeSpan? _lastRejectionAt;
    private TimeSpan _nextRoundAt;
    private int _movesLeft;

    /// <summary>Records that the client's node has rejected or ended a watch for lack of capacity.</summary>
    /// <returns>Whether the client should switch to another node now.</returns>
    public bool OnRejected(int endpoints, TimeSpan now)
    {
        if (_lastRejectionAt is null || now - _lastRejectionAt > QuietPeriod) (_firstRejectionAt, _nextRoundAt, _movesLeft) = (now, now, 0);
        _lastRejectionAt = now;
        if (endpoints == 1) return false;
        if (_movesLeft == 0 && now >= _nextRoundAt) _movesLeft = endpoints;
        if (_movesLeft == 0) return false;
        _movesLeft--;
        _nextRoundAt = now + TimeSpan.FromTicks(Math.Clamp((now - _firstRejectionAt).Ticks, StayMin.Ticks, StayMax.Ticks));
        return true;
    }
}
