using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides which external calls of one type a leader attempts during one tenure (a period in which it may do leader-only work), and keeps their
/// outcomes until the log accepts them (U12). New calls and retries take turns, and retries leave a quarter of the concurrency slots free. Calls that
/// were made before this tenure are inherited. They are retried from a separate queue with its own throttle, so their number has no effect on any
/// other call. Attempts have no effect on when a call expires (<see cref="CallType.LeftAt"/>), unless they produce an outcome. None of this is
/// replicated: the next leader retries every pending call. Use it from only one thread at a time.
/// </summary>
internal sealed class CallQueue
{
    /// <summary>The number of consecutive failures after which the external system is considered down.</summary>
    private const int DownFailures = 100;

    private readonly ServiceCore _service;
    private readonly CallType _type;
    private readonly int _concurrency;
    private readonly int _retrySlots;
    private readonly RetryBackoff _pauses;
    private readonly RejectedOutcomes _rejected;
    private readonly RetryQueue _own;
    private readonly RetryQueue _inherited;
    private Dictionary<CallId, TriedCall> _tried = [];
    private CallId _newest = CallId.First;
    private int _restores;
    private int _running;
    private bool _isRetryTurn;
    private bool _isInheritedTurn;

    /// <summary>Begins a tenure. The calls that are already pending count as retries, because an earlier leader may have attempted them.</summary>
    /// <param name="service">The service, whose published calls are read.</param>
    /// <param name="type">
    /// The type of the calls. The outcomes that its previous queue has kept are taken over, because a tenure can lapse while the node remains the leader.
    /// </param>
    /// <param name="concurrency">The maximum number of attempts in progress.</param>
    /// <param name="pauses">The backoff between the attempts at each call.</param>
    /// <param name="limits">Lets the simulator lower the number of failures that counts as an outage.</param>
    public CallQueue(ServiceCore service, CallType type, int concurrency, RetryBackoff pauses, StepLimits limits = default)
    {
        (_service, _type, _concurrency, _pauses, _restores) = (service, type, concurrency, pauses, service.Restores);
        _retrySlots = Math.Max(1, concurrency - Math.Max(1, concurrency / 4));
        int downFailures = limits.Of(StepLimit.DownFailures, DownFailures);
        (_rejected, _own, _inherited) = (new RejectedOutcomes(concurrency), new RetryQueue(downFailures), new RetryQueue(downFailures));
        foreach (TriedCall kept in type.Queue?._rejected.Waiting.Where(IsPending) ?? [])
        {
            _rejected.Add(_tried[kept.Call.Id] = kept);
            Expiring.OnOutcome(kept.Call.Id);
        }

        while (TakeNew() is { } inherited)
        {
            inherited.IsInherited = true;
            ScheduleRetry(inherited);
        }
    }

    /// <summary>
    /// The calls that can time out. A call is excluded while its outcome waits here for the log to accept it. The object remains valid after
    /// <see cref="Close"/>, so a node that is elected again does not time out such a call.
    /// </summary>
    public ExpiringCalls Expiring { get; } = new();

    /// <summary>
    /// The time at which <see cref="Next"/> may return a retry, or null if it cannot until an attempt has ended or the service's calls have changed.
    /// </summary>
    public TimeSpan? RetryAt
    {
        get
        {
            (TimeSpan? own, TimeSpan? inherited) = (RetryAtOf(_own), RetryAtOf(_inherited));
            return inherited < own ? inherited : own ?? inherited;
        }
    }

    /// <inheritdoc cref="RejectedOutcomes.OfferAt"/>
    public TimeSpan? OfferAt => _rejected.OfferAt;

    /// <summary>Whether the rejected outcomes use so much memory that no new attempt may begin.</summary>
    public bool IsFull => _rejected.IsFull;

    private bool HasFreeSlot => _running < _concurrency && !_service.IsCongested && !IsFull;

    /// <summary>Returns whether a call is still pending in the published state. Thread-safe.</summary>
    public bool IsPending(TriedCall tried) => IsPending(tried.Call.Id);

    /// <summary>Returns this leader's record of a call, or null if it has not reached that call yet.</summary>
    public TriedCall? Find(CallId id) => _tried.GetValueOrDefault(id);

    /// <summary>Returns a pending call whose outcome the log has not accepted, or null if there is none.</summary>
    public TriedCall? FindRejected() => _tried.Values.FirstOrDefault(tried => tried.IsRejected && IsPending(tried));

    /// <summary>Returns a call whose attempt is in progress and began before the given time, or null if there is none.</summary>
    public TriedCall? FindHung(TimeSpan begunBefore) => _tried.Values.FirstOrDefault(tried => tried.Stage == CallStage.Asking && tried.Since < begunBefore);

    /// <summary>Returns a pending call that keeps failing, or null if there is none.</summary>
    public TriedCall? FindFailing() => _tried.Values.FirstOrDefault(tried =>
        tried.Stage <= CallStage.Asking && tried.Failures >= (QueueOf(tried).IsDown ? 1 : RetryBackoff.StuckFailures) && IsPending(tried));

    /// <summary>
    /// Begins an attempt, which ends with <see cref="OnOutcome"/>, <see cref="OnFailed"/> or <see cref="OnInterrupted"/>. Returns null if no attempt can begin
    /// now.
    /// </summary>
    public TriedCall? Next(TimeSpan now)
    {
        ForgetEnded(_own);
        ForgetEnded(_inherited);
        if (!HasFreeSlot) return null;
        TriedCall? next = _isRetryTurn ? TakeRetry(now) ?? TakeNew() : TakeNew() ?? TakeRetry(now);
        if (next is null) return null;
        next.Enter(CallStage.Asking, now);
        (_isRetryTurn, _running) = (!next.IsRetry, _running + 1);
        return next;
    }

    /// <summary>
    /// Returns a rejected outcome to propose to the log again, or null if none is due.
    /// The proposal ends with <see cref="OnEnded"/> or <see cref="OnRejected"/>.
    /// </summary>
    public TriedCall? NextOffer(TimeSpan now) => _rejected.Next(now);

    public void OnFailed(TriedCall tried, string error, TimeSpan now)
    {
        ReleaseSlot(tried);
        (tried.Failures, tried.Error) = (tried.Failures + 1, error);
        tried.Enter(CallStage.Waiting, now + _pauses.After(tried.Failures));
        QueueOf(tried).OnFailure();
        ScheduleRetry(tried);
    }

    /// <summary>
    /// Handles an attempt that was cancelled externally, for example because its call was given up. This does not count as a failure of the call.
    /// </summary>
    public void OnInterrupted(TriedCall tried, TimeSpan now)
    {
        ReleaseSlot(tried);
        tried.Enter(CallStage.Waiting, now);
        ScheduleRetry(tried);
    }

    /// <summary>
    /// Records that the external system has responded, so the call is neither retried nor timed out. The caller must then call <see cref="OnEnded"/> or
    /// <see cref="OnRejected"/>.
    /// </summary>
    /// <param name="tried">The call, whose attempt is in progress.</param>
    /// <param name="outcome">The entry that ends the call, or null if the response cannot be stored.</param>
    /// <param name="now">The current time.</param>
    public void OnOutcome(TriedCall tried, ServiceCommand.EndCall? outcome, TimeSpan now)
    {
        tried.Enter(CallStage.Recording, now);
        tried.Outcome = outcome;
        _own.OnSuccess();
        _inherited.OnSuccess();
        if (_type.GiveUpTimeout is not null) Expiring.OnOutcome(tried.Call.Id);
    }

    /// <summary>Forgets a call whose outcome is in the log, or that has ended without that outcome.</summary>
    public void OnEnded(TriedCall tried)
    {
        Invariant.Holds(tried.Stage is CallStage.Recording or CallStage.Offered, "only a call whose outcome is being recorded or offered ends (U12)");
        if (tried.Stage == CallStage.Offered) _rejected.OnTaken(tried);
        else ReleaseSlot(tried);
        Expiring.OnEnded(tried.Call.Id);
        _tried.Remove(tried.Call.Id);
    }

    /// <summary>Handles an outcome that the log has not accepted, or may not have accepted.</summary>
    public void OnRejected(TriedCall tried, string reason, TimeSpan now)
    {
        bool wasOffered = tried.Stage == CallStage.Offered;
        tried.Enter(CallStage.Rejected, now);
        tried.Error = reason;
        if (wasOffered)
        {
            _rejected.OnRejectedAgain(tried, now);
            return;
        }

        ReleaseSlot(tried);
        _rejected.Add(tried);
    }

    /// <summary>Ends the tenure. No attempt may be in progress. Only the rejected outcomes are kept, for this node's next tenure.</summary>
    public void Close()
    {
        _tried = [];
        _own.Clear();
        _inherited.Clear();
    }

    private bool IsPending(CallId id) => _service.Published.PendingCalls.Find(id) is not null;

    /// <summary>
    /// Returns whether the entry that gives up a call may already be on its way through the log. A new attempt could then incur a cost, although its response
    /// would arrive too late.
    /// </summary>
    private bool IsBeingGivenUp(PendingCall call) => _type.LeftAt(call, new(_service.LastDeadlineCheckTime, DateMs: 0), _service) <= TimeSpan.Zero;

    private bool NeedsAttempt(TriedCall tried) => IsPending(tried) && !IsBeingGivenUp(tried.Call);

    private RetryQueue QueueOf(TriedCall tried) => tried.IsInherited ? _inherited : _own;

    /// <summary>
    /// Returns when a queue's next retry may start, or null if no slot is free or no call is waiting. Inherited calls leave one of the retry slots free,
    /// because their attempts may hang for longer than another call's longest pause.
    /// </summary>
    private TimeSpan? RetryAtOf(RetryQueue queue)
    {
        int queueSlots = queue == _inherited ? Math.Max(1, _retrySlots - 1) : _retrySlots;
        return HasFreeSlot && _own.Running + _inherited.Running < _retrySlots && queue.Running < queueSlots ? queue.RetryAt : null;
    }

    private void ReleaseSlot(TriedCall tried)
    {
        _running--;
        if (tried.IsRetry) QueueOf(tried).OnSlotFreed();
        int repeating = _own.Running + _inherited.Running;
        Invariant.Holds(QueueOf(tried).Running >= 0 && repeating <= _running, "an attempt releases its slot only once (U12)", repeating, _running);
    }

    private void ScheduleRetry(TriedCall tried)
    {
        tried.IsRetry = true;
        QueueOf(tried).Add(tried);
    }

    /// <summary>Releases the memory of calls that have expired, even while hung attempts keep the queue from moving.</summary>
    private void ForgetEnded(RetryQueue queue)
    {
        while (queue.First is { } first && !NeedsAttempt(first))
        {
            queue.Remove(first);
            _tried.Remove(first.Call.Id);
        }
    }

    private TriedCall? TakeNew()
    {
        // After the state has been replaced, it may contain calls that the old state did not.
        if (_service.Restores is var restores && restores != _restores) (_restores, _newest) = (restores, CallId.First);
        foreach (PendingCall call in _service.Published.PendingCalls.After(_type.Name, _newest))
        {
            _newest = call.Id;
            if (_tried.ContainsKey(call.Id) || IsBeingGivenUp(call)) continue;
            return _tried[call.Id] = new TriedCall(call) { IsInherited = call.Id.Index < _service.TermStartIndex };
        }

        return null;
    }

    private TriedCall? TakeRetry(TimeSpan now) =>
        _isInheritedTurn ? TakeRetry(_inherited, now) ?? TakeRetry(_own, now) : TakeRetry(_own, now) ?? TakeRetry(_inherited, now);

    /// <summary>
    /// Takes the next due retry from a queue, or returns null. It also discards the calls that it encounters which have been given up, or are about to be.
    /// </summary>
    private TriedCall? TakeRetry(RetryQueue queue, TimeSpan now)
    {
        if (!(RetryAtOf(queue) <= now)) return null;
        while (queue.Take(now) is { } tried)
        {
            if (NeedsAttempt(tried))
            {
                queue.OnStarted(now);
                _isInheritedTurn = !tried.IsInherited;
                return tried;
            }

            _tried.Remove(tried.Call.Id);
        }

        return null;
    }
}
