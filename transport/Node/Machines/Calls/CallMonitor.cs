using DEngine.Core.StateMachine.Services;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Calls;

/// <summary>Produces the log messages and the metrics for one type of external call on this node. Thread-safe.</summary>
internal sealed partial class CallMonitor(string machine, string message, uint node, ILogger log)
{
    private static readonly TimeSpan WarningPause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly MonotonicClock _clock = new();
    private TimeSpan _warnAt;
    private TimeSpan _alarmAt;
    private TimeSpan _rejectionAt;
    private long _failures;
    private long _late;

    /// <summary>The number of failed attempts since the node started.</summary>
    public long Failures => Interlocked.Read(ref _failures);

    /// <summary>The number of outcomes that arrived after their call had ended, since the node started.</summary>
    public long Late => Interlocked.Read(ref _late);

    /// <param name="call">The call that keeps failing.</param>
    /// <param name="exceptionType">The name of the exception that its last attempt threw.</param>
    public string ProblemOfFailing(PendingCall call, string exceptionType) =>
        $"The external call {message} {Show(call.Id.Key)} of \"{machine}\" keeps failing with {exceptionType}. Other calls continue, "
        + $"and `dengine machine show {machine}` lists the pending ones. "
        + $"Fix the cause, or give up the call with `dengine machine give-up {machine} KEY` (GiveUpCallAsync).";

    /// <param name="call">The call whose attempt ignores its cancellation token. The call itself may have ended.</param>
    /// <param name="concurrency">The number of slots that the handler has.</param>
    public string ProblemOfHung(PendingCall call, int concurrency) =>
        $"The external call {message} {Show(call.Id.Key)} of \"{machine}\" has an attempt that is still running although its cancellation token was canceled. "
        + $"The attempt occupies one of the handler's slots (Concurrency is {concurrency}) even if the call is given up, and no attempt starts while all slots "
        + $"are occupied. To free the slot, restart the process of node {node}. "
        + "To prevent this, pass the cancellation token to everything that the handler awaits.";

    /// <param name="tried">The call whose outcome cannot be written to the log.</param>
    /// <param name="reason">The reason why the outcome cannot be written.</param>
    /// <param name="isFull">See <see cref="CallQueue.IsFull"/>.</param>
    public string ProblemOfRejected(TriedCall tried, string reason, bool isFull)
    {
        if (isFull) reason += $" No new {message} attempts start in the meantime, because the waiting responses use {RejectedOutcomes.BytesMax >> 20} MiB.";
        string call = $"The external call {message} {Show(tried.Call.Id.Key)} of \"{machine}\"";
        const string Waits = "The call stays pending: while this node leads, it is not retried, and does not time out.";
        const string Later = "After a restart or a leader change, the call is retried with the same key, unless its GiveUpAfter and grace period have "
            + "expired, in which case it ends as Unknown. To prevent that, increase GiveUpAfter in the release that you deploy.";
        return tried.Outcome is not null ? $"{call} has an outcome that cannot be written to the log yet. {Waits} Do not give it up. {Later} {reason}"
            : $"{call} returned a response that cannot be stored. {Waits} Deploy a handler whose response can be stored. {Later} {reason}";
    }

    public void OnFailed(PendingCall call, int attempt, Exception failure)
    {
        Interlocked.Increment(ref _failures);
        bool isStuck = attempt >= RetryBackoff.StuckFailures;
        if (!MayLog(ref isStuck ? ref _alarmAt : ref _warnAt)) return;
        (string key, string problem) = (Show(call.Id.Key), ProblemOfFailing(call, failure.GetType().Name));
        if (isStuck) Stuck(log, failure, node, problem);
        else Failed(log, failure, node, message, key, machine, attempt);
    }

    /// <inheritdoc cref="ProblemOfRejected"/>
    public void OnRejected(TriedCall tried, string reason, bool isFull)
    {
        if (!MayLog(ref _rejectionAt)) return;
        string problem = ProblemOfRejected(tried, reason, isFull);
        Stuck(log, failure: null, node, problem);
    }

    /// <summary>
    /// Counts and logs an outcome that arrived after its call had ended. Every such outcome is logged, because it may be the only trace of an effect that
    /// happened after the service gave up on the call.
    /// </summary>
    public void OnLate(TriedCall tried)
    {
        Interlocked.Increment(ref _late);
        (string key, CallOutcome outcome) = (Show(tried.Call.Id.Key), tried.Outcome?.Outcome ?? CallOutcome.Answered);
        CameLate(log, node, message, key, machine, outcome);
    }

    private bool MayLog(ref TimeSpan quietUntil)
    {
        lock (_gate)
        {
            if (_clock.Now < quietUntil) return false;
            quietUntil = _clock.Now + WarningPause;
            return true;
        }
    }

    /// <summary>
    /// Quotes and escapes a key, which is text from a caller. The key is never truncated, because an operator has to look it up in the other system.
    /// </summary>
    private static string Show(string key) =>
        $"\"{string.Concat(key.Select(static sign => sign is >= ' ' and <= '~' || char.IsLetter(sign) ? $"{sign}" : $"\\u{(int)sign:x4}"))}\"";

    [LoggerMessage(725, LogLevel.Warning,
        "[Node {Node}] The external call {Message} {Key} of \"{Machine}\" failed (attempt {Attempt}) and will be retried. "
        + "This is logged at most once a minute")]
    private static partial void Failed(ILogger logger, Exception failure, uint node, string message, string key, string machine, int attempt);

    [LoggerMessage(726, LogLevel.Error, "[Node {Node}] {Problem}")]
    private static partial void Stuck(ILogger logger, Exception? failure, uint node, string problem);

    [LoggerMessage(727, LogLevel.Warning,
        "[Node {Node}] The external call {Message} {Key} of \"{Machine}\" had already ended when its outcome {Outcome} arrived, "
        + "so the service does not receive that outcome. "
        + "The call timed out, an operator gave it up, or another leader made the same call and recorded its outcome first")]
    private static partial void CameLate(ILogger logger, uint node, string message, string key, string machine, CallOutcome outcome);
}
