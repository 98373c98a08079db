using DEngine.Core.StateMachine.Access;
using DEngine.Network.Access;

namespace DEngine.Network.Limits;

/// <summary>
/// Closes the connections of users that no longer exist. It compares published states, because installing a snapshot can delete users too. After a change it
/// waits for one more check, so that open watches and requests first get an error that says why they end. Thread-safe.
/// </summary>
internal sealed class DeletedUsers : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly AccessGate _access;
    private readonly PortConnectionSlots _slots;
    private readonly Timer _timer;
    private AccessState? _stateAtLastCheck;
    private AccessState? _lastSweptState;
    private bool _isStarted;

    public DeletedUsers(AccessGate access, PortConnectionSlots slots) => (_access, _slots, _timer) = (access, slots, new Timer(_ => Check()));

    /// <summary>Starts the timer when a connection has first identified a user. A node without authentication never runs the timer.</summary>
    public void Start()
    {
        if (!Interlocked.Exchange(ref _isStarted, true)) _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        (AccessState? before, AccessState now) = (_stateAtLastCheck, _access.State);
        if (before is not null && before != _lastSweptState)
            _slots.Close(owner => owner.User is { } name && before.FindUser(name) is null && now.FindUser(name) is null);
        (_lastSweptState, _stateAtLastCheck) = (before, now);
        _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }
}
