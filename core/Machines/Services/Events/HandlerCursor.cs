using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides what one handler does next while its node leads: which event it gets, when a failed one is tried again, and what progress goes into the log. The
/// cursor may be ahead of the log, so a new leader repeats some events, and leaves none out (U11). One thread at a time.
/// </summary>
/// <param name="service">Its published events are read.</param>
/// <param name="id">Of the handler.</param>
internal sealed class HandlerCursor(ServiceCore service, HandlerId id)
{
    private readonly string _name = id.ToString();
    private int _restores = service.Restores;
    private long _handled;
    private long _current;

    /// <summary>How often the current event has failed on this leader.</summary>
    public int Failures { get; private set; }

    /// <summary>The current event is not tried before this instant.</summary>
    public TimeSpan RetryAt { get; private set; }

    /// <summary>What the log lacks of this cursor's progress; null: nothing.</summary>
    public ServiceCommand.Handled? Progress =>
        Recorded(out _) is { Pending: > 0 } recorded && recorded.Handled < _handled ? new ServiceCommand.Handled(_name, _handled) : null;

    /// <summary>The current event; null: there is none. It changes when it has been handled, or an operator has skipped it.</summary>
    public StoredEvent? Next()
    {
        StoredEvent? next = Recorded(out EventLog events) is { Pending: > 0 } recorded
            ? events.After(Math.Max(_handled, recorded.Handled)).FirstOrDefault(recorded.Needs) : null;
        if (next?.Position.Number != _current) (_current, Failures, RetryAt) = (next?.Position.Number ?? 0, 0, TimeSpan.Zero);
        return next;
    }

    public void OnHandled() => (_handled, Failures) = (Math.Max(_handled, _current), 0);

    public void OnFailed(TimeSpan now) => RetryAt = now + RetryPauses.Default.After(++Failures);

    /// <summary>Null: the log does not have the handler yet.</summary>
    private HandlerPosition? Recorded(out EventLog events)
    {
        events = service.Published.Events;
        if (service.Restores is var restores && restores != _restores) (_restores, _handled, _current, events) = (restores, 0, 0, service.Published.Events);
        return events.Handlers.FirstOrDefault(handler => handler.Id == id);
    }
}
