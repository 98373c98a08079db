using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Events;
using DEngine.Protocol.Services;
using DEngine.StateMachines;
using DEngine.Threads;

namespace DEngine.Calls;

/// <summary>
/// Makes the external calls of one type while this node has a tenure, which is the period in which a leader may run handlers.
/// A <see cref="CallQueue"/> decides what to do next (U12). This class makes the attempts, and writes their outcomes to the log. Waiting calls cost
/// no work, because the runner sleeps until a call is made, an attempt ends, or the earliest retry delay expires.
/// </summary>
internal sealed class CallRunner : IHandlerRunner
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing;

    /// <summary>The interval at which an attempt checks whether its call has been given up, and the runner checks whether a halt has ended.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly MonotonicClock _clock = new();
    private readonly AsyncSignal<RealThreads> _changed = new();
    private readonly HostedLeaderServices _leaderServices;
    private readonly HostedMachine _machine;
    private readonly CallBinding _handler;
    private readonly CallType _type;

    /// <summary>The number of attempts and outcome writes that are in progress.</summary>
    private int _tasks;

    /// <exception cref="InvalidOperationException">The service would never make such a call.</exception>
    public CallRunner(NodeContext context, HostedLeaderServices leaderServices, HostedMachine machine, CallBinding handler)
    {
        ServiceCore service = machine.Service!;
        (_leaderServices, _machine, _handler) = (leaderServices, machine, handler);
        _type = service.Messages.Find(handler.Request) as CallType ?? throw new InvalidOperationException(
            $"A handler is registered for the external call {handler.Request.Name}, but the service \"{machine.Name}\" does not declare that call. "
            + "Add it with AddCall in the service's constructor.");
        Monitor = new CallMonitor(machine.Name, _type.Name, context.NodeId, context.Log);
        service.OnCallsPublished += _changed.Set;
    }

    public string Message => _type.Name;

    public CallMonitor Monitor { get; }

    /// <summary>The reason why a call is stuck and what to do about it, or null if no call is stuck.</summary>
    public string? Problem
    {
        get
        {
            lock (_gate)
            {
                if (_type.Queue is not { } queue) return null;
                if (queue.FindRejected() is { } rejected) return Monitor.ProblemOfRejected(rejected, rejected.Error!, queue.IsFull);
                if (AttemptTimeout is { } timeout && queue.FindHung(_clock.Now - (2 * timeout) - PollInterval) is { } hung)
                    return Monitor.ProblemOfHung(hung.Call, _handler.Options.Concurrency);
                return queue.FindFailing() is { } failing ? Monitor.ProblemOfFailing(failing.Call, failing.Error!.Split(':')[0]) : null;
            }
        }
    }

    private TimeSpan? AttemptTimeout => _handler.Options.AttemptTimeout is { Ticks: > 0 } timeout ? timeout : null;

    /// <summary>Adds what this node knows of its own attempts at a call.</summary>
    public StateMachineCall Describe(CallId id, StateMachineCall call)
    {
        lock (_gate) return _type.Queue?.Find(id) is { } tried
            ? call with { Failures = tried.Failures, LastFailure = tried.Error, HasOutcome = tried.IsRejected }
            : call;
    }

    public async Task RunAsync(HandlerRun run)
    {
        using var giveUp = new CancellationTokenSource();
        var queue = new CallQueue(_machine.Service!, _type, _handler.Options.Concurrency, _handler.Options.Pauses);
        lock (_gate) _type.Queue = queue;
        using (run.Tenure.Register(_changed.Set))
        using (ITimer alarm = TimeProvider.System.CreateTimer(_ => _changed.Set(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan))
        {
            for (; !run.Tenure.IsCancellationRequested; await _changed.WaitAsync().ConfigureAwait(false))
            {
                TimeSpan? pause = _machine.CurrentAvailability.Outage is null ? BeginWork(queue, run, giveUp.Token) : PollInterval;
                alarm.Change(pause is { } time ? HandlerRun.WholeMilliseconds(time) : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }

        // Stop waiting for the log well before the stop timeout. A leader that has lost its majority gets no response to its writes, and the
        // runner would otherwise be reported as hung.
        giveUp.CancelAfter(_leaderServices.StopTimeout / 2);
        while (Volatile.Read(ref _tasks) > 0) await _changed.WaitAsync().ConfigureAwait(false);
        lock (_gate) queue.Close();
    }

    /// <returns>
    /// The time until the next retry of a call or of an outcome write, or null if no timer is needed, because the runner will be woken up first.
    /// </returns>
    private TimeSpan? BeginWork(CallQueue queue, HandlerRun run, CancellationToken giveUp)
    {
        lock (_gate)
        {
            TimeSpan now = _clock.Now;
            while (queue.NextOffer(now) is { } rejected) Begin(() => RecordAsync(queue, rejected, rejected.Error, run, giveUp), run);
            while (queue.Next(now) is { } tried) Begin(() => AttemptAsync(queue, tried, run, giveUp), run);
            (TimeSpan? repeatAt, TimeSpan? offerAt) = (queue.RetryAt, queue.OfferAt);
            return (offerAt < repeatAt ? offerAt : repeatAt ?? offerAt) - now;
        }
    }

    private void Begin(Func<Task> work, HandlerRun run)
    {
        Interlocked.Increment(ref _tasks);
        _ = VitalTask.RunAsync(async () =>
        {
            try
            {
                await work().ConfigureAwait(false);
            }
            finally
            {
                Interlocked.Decrement(ref _tasks);
                _changed.Set();
            }
        }, run.OnFatal);
    }

    private async Task AttemptAsync(CallQueue queue, TriedCall tried, HandlerRun run, CancellationToken giveUp)
    {
        Reply reply = await InvokeHandlerAsync(queue, tried, run).ConfigureAwait(false);
        string? error = reply.Failure is null ? null : HandlerFailure.TextOf(reply.Failure);
        if (reply.HasOutcome)
        {
            lock (_gate) queue.OnOutcome(tried, reply.Outcome, _clock.Now);
            await RecordAsync(queue, tried, error, run, giveUp).ConfigureAwait(false);
        }
        else if (run.Tenure.IsCancellationRequested || !queue.IsPending(tried))
        {
            lock (_gate) queue.OnInterrupted(tried, _clock.Now);
        }
        else
        {
            Monitor.OnFailed(tried.Call, tried.Failures + 1, reply.Failure!);
            lock (_gate) queue.OnFailed(tried, error!, _clock.Now);
        }
    }

    private async Task<Reply> InvokeHandlerAsync(CallQueue queue, TriedCall tried, HandlerRun run)
    {
        PendingCall call = tried.Call;
        var attempt = new CallAttempt { Key = call.Id.Key, Date = DateTimeOffset.FromUnixTimeMilliseconds(call.MadeAt.DateMs), Number = tried.Failures + 1 };
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(run.Tenure);
        TimeSpan? timeout = AttemptTimeout;
        (CancellationToken token, TimeSpan? deadline) = (cancel.Token, timeout is { } time ? ServiceTime.After(_clock.Now, time) : null);
        (bool hasResponse, ServiceCommand.EndCall? outcome) = (false, null);
        Task<Exception?> asking = HandlerFlow.RunAsync(_machine.Name, async () =>
        {
            object? response = await _handler.Invoke(_type.Format.Read(call.Json)!, attempt, run.Fence, token).ConfigureAwait(false);
            hasResponse = true;
            outcome = _type.EndWithResponse(call, response);
        });
        while (!asking.IsCompleted && !token.IsCancellationRequested)
        {
            TimeSpan? left = deadline - _clock.Now;
            if (left <= TimeSpan.Zero || !queue.IsPending(tried)) await cancel.CancelAsync().ConfigureAwait(Quietly);
            else
                await ((Task)asking.WaitAsync(left < PollInterval ? HandlerRun.WholeMilliseconds(left.Value) : PollInterval, CancellationToken.None))
                    .ConfigureAwait(Quietly);
        }

        return await asking.ConfigureAwait(false) switch
        {
            var unstorable when hasResponse => new(HasOutcome: true, outcome, unstorable),
            CallFailedException forGood => new(HasOutcome: true, CallType.Failed(call, forGood.Message), null),
            OperationCanceledException cancelled when _clock.Now >= deadline =>
                new(HasOutcome: false, null, new TimeoutException(
                    $"The attempt did not complete within its {nameof(CallHandlerOptions.AttemptTimeout)} of {timeout}.", cancelled)),
            var failure => new(HasOutcome: false, null, failure),
        };
    }

    /// <summary>
    /// Tries once to write an outcome to the log. The entry is not fenced: it identifies its call, so the next leader may accept it too, and need not make the
    /// call again.
    /// </summary>
    /// <param name="queue">The queue that is notified of the result.</param>
    /// <param name="tried">The call, which has an outcome.</param>
    /// <param name="whyUnstorable">The reason why the handler's response cannot be stored, if that is the case.</param>
    /// <param name="run">The context of the current tenure.</param>
    /// <param name="giveUp">Cancels the wait for the log.</param>
    private async Task RecordAsync(CallQueue queue, TriedCall tried, string? whyUnstorable, HandlerRun run, CancellationToken giveUp)
    {
        (bool isLate, string? rejection) = !queue.IsPending(tried) ? (true, null)
            : tried.Outcome is null ? (false, whyUnstorable)
            : await SendAsync(tried, tried.Outcome, run, giveUp).ConfigureAwait(false);
        if (rejection is null)
        {
            if (isLate && !tried.MayBeRecorded) Monitor.OnLate(tried);
            lock (_gate) queue.OnEnded(tried);
            return;
        }

        // A first rejection may be due to a brief overload, which needs no operator, so it is not logged.
        if (tried.IsRejected && !run.Tenure.IsCancellationRequested) Monitor.OnRejected(tried, rejection, queue.IsFull);
        lock (_gate) queue.OnRejected(tried, rejection, _clock.Now);
    }

    private async Task<(bool IsLate, string? Refusal)> SendAsync(TriedCall tried, ServiceCommand.EndCall outcome, HandlerRun run, CancellationToken giveUp)
    {
        try
        {
            return ((await HandlerEntries.SendAsync(run.Service, _machine.Name, outcome, term: 0, giveUp).ConfigureAwait(false)).IsTooLate, null);
        }
        catch (Exception failure) when (failure is DEngineException or OperationCanceledException)
        {
            tried.MayBeRecorded |= failure is UnknownOutcomeException or OperationCanceledException;
            return (false, failure.Message);
        }
    }

    /// <summary>The result of an attempt.</summary>
    /// <param name="HasOutcome">Whether the handler has returned a response, or has reported that the call failed permanently.</param>
    /// <param name="Outcome">The outcome to record, or null if there is none or the response cannot be stored.</param>
    /// <param name="Failure">The reason why there is no <paramref name="Outcome"/>.</param>
    private readonly record struct Reply(bool HasOutcome, ServiceCommand.EndCall? Outcome, Exception? Failure);
}
