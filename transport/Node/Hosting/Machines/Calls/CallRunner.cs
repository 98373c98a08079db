using DEngine.Core.StateMachine.Services;
using DEngine.Engine;
using DEngine.Events;
using DEngine.Protocol.Services;
using DEngine.StateMachines;
using DEngine.Threads;

namespace DEngine.Calls;

/// <summary>
/// Makes the calls of one type while this node has a tenure. A <see cref="CallQueue"/> decides (U12); this class makes the attempts, and writes their outcomes
/// into the log. Calls that wait cost no work: it sleeps until a call is made, an attempt ends, or the first pause is over.
/// </summary>
internal sealed class CallRunner : IHandlerRunner
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing;

    /// <summary>So often an attempt looks whether its call has been given up, and the runner whether a halt is over.</summary>
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly MonotonicClock _clock = new();
    private readonly AsyncSignal<RealThreads> _changed = new();
    private readonly LeaderServices _leaderServices;
    private readonly HostedMachine _machine;
    private readonly CallBinding _handler;
    private readonly CallType _type;

    /// <summary>Null between tenures, so that a node which no longer leads keeps nothing of the calls that it has tried.</summary>
    private CallQueue? _queue;
    private int _attempts;

    /// <exception cref="InvalidOperationException">The service would never make such a call.</exception>
    public CallRunner(NodeContext context, LeaderServices leaderServices, HostedMachine machine, CallBinding handler)
    {
        ServiceCore service = machine.Service!;
        (_leaderServices, _machine, _handler) = (leaderServices, machine, handler);
        _type = service.Messages.Find(handler.Request) as CallType ?? throw new InvalidOperationException(
            $"There is a handler for the call {handler.Request.Name}, but \"{machine.Name}\" has no such call. Add it with AddCall in the service's constructor.");
        Monitor = new CallMonitor(machine.Name, _type.Name, context.NodeId, context.Log);
        service.OnCallsPublished += _changed.Set;
    }

    public string Message => _type.Name;

    public CallMonitor Monitor { get; }

    /// <summary>Why a call is stuck, and what to do; null: none is.</summary>
    public string? Problem
    {
        get
        {
            lock (_gate)
            {
                TimeSpan begunBefore = AttemptTimeout is { } timeout ? _clock.Now - (2 * timeout) - LookPause : TimeSpan.MinValue;
                return _queue?.FindStuck(begunBefore) switch
                {
                    null => null,
                    { Refusal: { } refusal } held => Monitor.ProblemOfRefused(held.Call, refusal),
                    var hung when hung.BegunAt < begunBefore => Monitor.ProblemOf(hung.Call, "has an attempt that does not end, although its token is cancelled"),
                    var failing => Monitor.ProblemOf(failing.Call, $"keeps failing with {failing.Error!.Split(':')[0]}"),
                };
            }
        }
    }

    private TimeSpan? AttemptTimeout => _handler.Options.AttemptTimeout is { Ticks: > 0 } timeout ? timeout : null;

    /// <summary>How often a call has failed on this node, and why the last time.</summary>
    public (int Count, string? Last) FailuresOf(CallId id)
    {
        lock (_gate) return _queue?.Find(id) is { } tried ? (tried.Failures, tried.Refusal ?? tried.Error) : default;
    }

    public async Task RunAsync(HandlerRun run)
    {
        using var giveUp = new CancellationTokenSource();
        var queue = new CallQueue(_machine.Service!, _type.Name, _handler.Options.Concurrency, _handler.Options.Pauses);
        lock (_gate) _queue = queue;
        using (run.Tenure.Register(_changed.Set))
        using (ITimer alarm = TimeProvider.System.CreateTimer(_ => _changed.Set(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan))
        {
            for (; !run.Tenure.IsCancellationRequested; await _changed.WaitAsync().ConfigureAwait(false))
            {
                TimeSpan? pause = _machine.Now.Outage is null ? BeginAttempts(queue, run, giveUp.Token) : LookPause;
                alarm.Change(pause is { } time ? HandlerRun.WholeMilliseconds(time) : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }

        // A leader that has lost its majority gets no answer, and must not count as hung for that.
        giveUp.CancelAfter(_leaderServices.StopTimeout / 2);
        while (Volatile.Read(ref _attempts) > 0) await _changed.WaitAsync().ConfigureAwait(false);
        lock (_gate) _queue = null;
    }

    /// <returns>The time until the next repeat; null: the runner is woken before that.</returns>
    private TimeSpan? BeginAttempts(CallQueue queue, HandlerRun run, CancellationToken giveUp)
    {
        lock (_gate)
        {
            TimeSpan now = _clock.Now;
            while (queue.Next(now) is { } tried)
            {
                Interlocked.Increment(ref _attempts);
                _ = VitalTask.RunAsync(() => AttemptAsync(queue, tried, run, giveUp), run.OnFatal);
            }

            return queue.RepeatAt - now;
        }
    }

    /// <summary>An attempt keeps its place until its outcome is in the log, so a slow log slows the calls down and no answer is lost for it.</summary>
    private async Task AttemptAsync(CallQueue queue, TriedCall tried, HandlerRun run, CancellationToken giveUp)
    {
        try
        {
            (ServiceCommand.EndCall? end, Exception? failure) = await AskAsync(queue, tried, run).ConfigureAwait(false);
            if (end is not null) failure = await RecordAsync(tried, end, run, giveUp).ConfigureAwait(false);
            if (failure is not null && !run.Tenure.IsCancellationRequested && queue.IsPending(tried))
            {
                Monitor.OnFailed(tried.Call, tried.Failures + 1, failure);
                string error = HandlerFailure.TextOf(failure);
                lock (_gate) queue.OnFailed(tried, error, _clock.Now);
                return;
            }

            lock (_gate)
            {
                if (failure is null) queue.OnEnded(tried);
                else queue.OnInterrupted(tried);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _attempts);
            _changed.Set();
        }
    }

    private async Task<(ServiceCommand.EndCall? End, Exception? Failure)> AskAsync(CallQueue queue, TriedCall tried, HandlerRun run)
    {
        PendingCall call = tried.Call;
        var attempt = new CallAttempt { Key = call.Id.Key, Date = DateTimeOffset.FromUnixTimeMilliseconds(call.MadeAt.DateMs), Number = tried.Failures + 1 };
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(run.Tenure);
        (CancellationToken token, TimeSpan? deadline) = (cancel.Token, _clock.Now + AttemptTimeout);
        ServiceCommand.EndCall? end = null;
        Task<Exception?> asking = HandlerFlow.RunAsync(_machine.Name, async () =>
            end = _type.Answered(call, await _handler.Invoke(_type.Format.Read(call.Json)!, attempt, run.Term, token).ConfigureAwait(false)));
        while (!asking.IsCompleted && !token.IsCancellationRequested)
        {
            TimeSpan? left = deadline - _clock.Now;
            if (left <= TimeSpan.Zero || !queue.IsPending(tried)) await cancel.CancelAsync().ConfigureAwait(Quietly);
            else await ((Task)asking.WaitAsync(left < LookPause ? HandlerRun.WholeMilliseconds(left.Value) : LookPause, CancellationToken.None)).ConfigureAwait(Quietly);
        }

        return await asking.ConfigureAwait(false) switch
        {
            CallFailedException forGood => (CallType.Failed(call, forGood.Message), null),
            OperationCanceledException cancelled when _clock.Now >= deadline =>
                (null, new TimeoutException($"The attempt has not ended within its {nameof(CallHandlerOptions.AttemptTimeout)} of {AttemptTimeout}.", cancelled)),
            var failure => (end, failure),
        };
    }

    /// <summary>The entry is not fenced: it names its call, so the next leader may take it too, and need not make the call again.</summary>
    /// <returns>Why the outcome is not in the log; null: it is.</returns>
    private async Task<Exception?> RecordAsync(TriedCall tried, ServiceCommand.EndCall end, HandlerRun run, CancellationToken giveUp)
    {
        for (bool mayBeApplied = false; ; await Task.Delay(HandlerRun.PauseAfterFailedWrite, giveUp).ConfigureAwait(Quietly))
        {
            try
            {
                ServiceReply reply = await HandlerEntries.SendAsync(run.Service, _machine.Name, end, term: 0, giveUp).ConfigureAwait(false);
                if (!mayBeApplied && reply.IsTooLate) Monitor.OnLate(end);
                return null;
            }
            catch (Exception failure) when (failure is DEngineException or OperationCanceledException)
            {
                if (failure is InvalidRequestException || giveUp.IsCancellationRequested) return failure;
                mayBeApplied |= failure is UnknownOutcomeException;
                lock (_gate) tried.Refusal = failure.Message;
            }
        }
    }
}
