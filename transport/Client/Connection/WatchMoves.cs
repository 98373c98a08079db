namespace DEngine.Connection;

/// <summary>
/// Decides whether a client leaves a node that has no room for one of its watches. A move reopens all the client's watches, and may end those of other clients.
/// So the client tries each node once, and then stays for as long as the refusals have lasted so far. One thread at a time.
/// </summary>
internal sealed class WatchMoves
{
    private static readonly TimeSpan StayMin = TimeSpan.FromSeconds(2), StayMax = TimeSpan.FromMinutes(5);

    /// <summary>After so long without a refusal, the next one counts as the first. It is longer than a view waits between its attempts.</summary>
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(30);

    private TimeSpan _firstRefusalAt;
    private TimeSpan? _lastRefusalAt;
    private TimeSpan _nextRoundAt;
    private int _movesLeft;

    /// <summary>The client's node has refused or ended a watch for lack of room.</summary>
    /// <returns>Whether the client goes to another node now.</returns>
    public bool OnRefused(int endpoints, TimeSpan now)
    {
        if (_lastRefusalAt is null || now - _lastRefusalAt > Calm) (_firstRefusalAt, _nextRoundAt, _movesLeft) = (now, now, 0);
        _lastRefusalAt = now;
        if (endpoints == 1) return false;
        if (_movesLeft == 0 && now >= _nextRoundAt) _movesLeft = endpoints;
        if (_movesLeft == 0) return false;
        _movesLeft--;
        _nextRoundAt = now + TimeSpan.FromTicks(Math.Clamp((now - _firstRefusalAt).Ticks, StayMin.Ticks, StayMax.Ticks));
        return true;
    }
}
