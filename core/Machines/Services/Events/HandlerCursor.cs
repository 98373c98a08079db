using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides what one event handler does next while its node is the leader: which event it gets, when a failed event is retried, and what progress is written to
/// the log. The cursor may be ahead of the log, so a new leader delivers some events again, but never skips one (U11). Use it from only one thread at a time.
/// </summary>
/// <param name="service">The service, whose published events are read.</param>
/// <param name="id">The ID of the handler.</param>
internal sealed class HandlerCursor(ServiceCore service, HandlerId id)
{
    private readonly string _name = id.ToString();
    private int _restores = service.Restores;
    private long _handled;
    private long _current;

    /// <summary>The number of times that the current event has failed on this leader.</summary>
    public int Failures { get; private set; }

    /// <summary>The earliest time at which the current event is retried.</summary>
    public TimeSpan RetryAt { get; private set; }

    /// <summary>The progress that the log does not have yet, or null if the log is up to date.</summary>
    public ServiceCommand.Handled? Progress =>
        Recorded(out _) is { Pending: > 0 } recorded && recorded.Handled < _handled ? new ServiceCommand.Handled(_name, _handled) : null;

    /// <summary>
    /// Returns the current event, or null if there is none. The current event changes when it has been handled, or when an operator has skipped it.
    /// </summary>
    public StoredEvent? Next()
    {
        StoredEvent? next = Recorded(out EventLog events) is { Pending: > 0 } recorded
            ? events.After(Math.Max(_handled, recorded.Handled)).FirstOrDefault(recorded.Needs) : null;
        if (next?.Position.Number != _current) (_current, Failures, RetryAt) = (next?.Position.Number ?? 0, 0, TimeSpan.Zero);
        return next;
    }

    public void OnHandled() => (_handled, Failures) = (Math.Max(_handled, _current), 0);

    public void OnFailed(TimeSpan now) => RetryAt = now + RetryBackoff.Default.After(++Failures);

    /// <summary>Returns the handler's position as recorded in the log, or null if the log does not have the handler yet.</summary>
    private HandlerPosition? Recorded(out EventLog events)
    {
        events = service.Published.Events;
        if (service.Restores is var restores && restores != _restores) (_restores, _handled, _current, events) = (restores, 0, 0, service.Published.Events);
        return events.Handlers.FirstOrDefault(handler => handler.Id == id);
    }
}
