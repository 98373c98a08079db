using DEngine.Core.StateMachine.Access;
using DEngine.Network.Access;

namespace DEngine.Network.Limits;

/// <summary>
/// Closes the connections of users that no longer exist. It compares published states, because a snapshot deletes users too. It waits for one more look after a
/// change, so that open watches and requests are first told why they end. Any thread.
/// </summary>
internal sealed class DeletedUsers : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly AccessGate _access;
    private readonly ConnectionPlaces _places;
    private readonly Timer _timer;
    private AccessState? _seen;
    private AccessState? _swept;
    private bool _isStarted;

    public DeletedUsers(AccessGate access, ConnectionPlaces places) => (_access, _places, _timer) = (access, places, new Timer(_ => Look()));

    /// <summary>A connection has shown a user. A node without logins never runs the timer.</summary>
    public void Start()
    {
        if (!Interlocked.Exchange(ref _isStarted, true)) _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }

    public void Dispose() => _timer.Dispose();

    private void Look()
    {
        (AccessState? before, AccessState now) = (_seen, _access.State);
        if (before is not null && before != _swept) _places.Close(owner => owner.User is { } name && before.FindUser(name) is null && now.FindUser(name) is null);
        (_swept, _seen) = (before, now);
        _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }
}
