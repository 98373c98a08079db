using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Events;

/// <summary>
/// Produces the log messages, health check data and metrics for one event handler on this node. Only the handler's runner writes to it, and any thread may read
/// it.
/// </summary>
internal sealed partial class HandlerMonitor(string machine, HandlerId id, uint node, ILogger log)
{
    private static readonly TimeSpan WarningPause = TimeSpan.FromMinutes(1);

    private readonly MonotonicClock _clock = new();
    private volatile HandlerFailure? _lastFailure;
    private volatile Problem? _problem;
    private EventPosition? _current;
    private TimeSpan _quietUntil;
    private long _failures;

    /// <summary>The number of failures since the node started.</summary>
    public long Failures => Interlocked.Read(ref _failures);

    /// <summary>Returns the last failure, or null if there is none or the log records that the handler is past that event.</summary>
    public HandlerFailure? LastFailureAt(HandlerPosition recorded) =>
        _lastFailure is { } failure && failure.Position.Number > recorded.Handled ? failure : null;

    /// <summary>Returns why the handler is stuck and what to do about it, or null if it is not stuck or the log records that it is past that event.</summary>
    public string? ProblemAt(HandlerPosition recorded) => _problem is { } problem && problem.Position.Number > recorded.Handled ? problem.Text : null;

    /// <summary>Records the event that the handler is working on, or null if it has none left.</summary>
    public void OnCurrent(EventPosition? position)
    {
        if (position == _current) return;
        if (_problem is not null) GoesOn(log, node, id, machine);
        (_current, _problem) = (position, null);
    }

    public void OnFailed(int attempts, Exception failure)
    {
        _lastFailure = new HandlerFailure(_current!.Value, attempts, HandlerFailure.TextOf(failure), TimeProvider.System.GetUtcNow());
        Interlocked.Increment(ref _failures);
        if (attempts >= RetryBackoff.StuckFailures && _problem is null) OnStuck($"keeps failing with {failure.GetType().Name}", failure);
        else if (_clock.Now >= _quietUntil) Failed(log, failure, node, id, machine, _current.Value, attempts);
        else return;
        _quietUntil = _clock.Now + WarningPause;
    }

    public void OnSlow(TimeSpan taken)
    {
        if (_problem is null) OnStuck($"did not return within {taken.TotalSeconds:0.###} s", failure: null);
    }

    public void OnAbandoned() => Abandoned(log, node, id, machine, _current!.Value);

    private void OnStuck(string how, Exception? failure)
    {
        string problem = $"The event handler {id} of \"{machine}\" is stuck at event {_current}: it {how}. Later events are waiting. "
            + $"Fix the cause, or skip the event with `dengine machine skip-event {machine} {id} {_current}` (SkipEventAsync).";
        Stuck(log, failure, node, problem);
        _problem = new Problem(_current!.Value, problem);
    }

    private sealed record Problem(EventPosition Position, string Text);

    [LoggerMessage(720, LogLevel.Warning,
        "[Node {Node}] The event handler {Handler} of \"{Machine}\" failed on event {Position} (attempt {Attempt}), and the event will be retried. "
        + "This is logged at most once a minute")]
    private static partial void Failed(ILogger logger, Exception failure, uint node, HandlerId handler, string machine, EventPosition position, int attempt);

    [LoggerMessage(721, LogLevel.Error, "[Node {Node}] {Problem}")]
    private static partial void Stuck(ILogger logger, Exception? failure, uint node, string problem);

    [LoggerMessage(722, LogLevel.Information, "[Node {Node}] The event handler {Handler} of \"{Machine}\" is no longer stuck")]
    private static partial void GoesOn(ILogger logger, uint node, HandlerId handler, string machine);

    [LoggerMessage(723, LogLevel.Warning,
        "[Node {Node}] The event handler {Handler} of \"{Machine}\" is still running for event {Position} after it was canceled, so later events are handled "
        + "concurrently with it. If it must not finish, restart this process. Pass the cancellation token to everything that the handler awaits")]
    private static partial void Abandoned(ILogger logger, uint node, HandlerId handler, string machine, EventPosition position);
}
