namespace DEngine.Protocol.Client;

/// <summary>
/// Decides when a client may retry a failed authentication. The delay doubles with each rejection, because a node of release 0.2.0 counts every retry against
/// the client's address, and forgives only one every 5 s. Use it from one thread at a time.
/// </summary>
internal sealed class AuthenticationBackoff
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1), PauseMax = TimeSpan.FromSeconds(16);

    private TimeSpan _pause = PauseMin;
    private TimeSpan _dueAt;

    public bool IsDue(TimeSpan now) => now >= _dueAt;

    public void OnAccepted() => (_pause, _dueAt) = (PauseMin, TimeSpan.Zero);

    public void OnRejected(TimeSpan now) => (_dueAt, _pause) = (now + _pause, _pause < PauseMax ? 2 * _pause : PauseMax);

    /// <summary>Schedules a retry after the minimum delay. The node has not checked the password, so it may be correct.</summary>
    public void OnOverloaded(TimeSpan now) => _dueAt = now + PauseMin;
}
