namespace DEngine.Protocol.Client;

/// <summary>
/// When a client may repeat a login that has failed. The pause doubles with each refusal, because a node of 0.2.0 counts every repeat against the client's address,
/// and forgives one in 5 s. One thread at a time.
/// </summary>
internal sealed class LoginBackoff
{
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1), PauseMax = TimeSpan.FromSeconds(16);

    private TimeSpan _pause = PauseMin;
    private TimeSpan _dueAt;

    public bool IsDue(TimeSpan now) => now >= _dueAt;

    public void OnAccepted() => (_pause, _dueAt) = (PauseMin, TimeSpan.Zero);

    public void OnRefused(TimeSpan now) => (_dueAt, _pause) = (now + _pause, _pause < PauseMax ? 2 * _pause : PauseMax);

    /// <summary>The node has not looked at the password, so it may be right.</summary>
    public void OnOverloaded(TimeSpan now) => _dueAt = now + PauseMin;
}
