using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides which calls of one type are attempted during one tenure of a leader, and keeps their outcomes until the log takes them (U12). New calls and retries
/// take turns, and retries leave a quarter of the slots free. Inherited calls are retried from a line of their own, with its own throttle, so their number has
/// no effect on any other call. Attempts have no effect on when a call expires (<see cref="CallType.LeftAt"/>), unless they produce an outcome. None of this is
/// replicated: the next leader retries every pending call. One thread at a time.
/// </summary>
internal sealed class CallQueue
{
    /// <summary>After so many failures without one success the other system counts as down.</summary>
    private const int DownFailures = 100;

    private readonly ServiceCore _service;
    private readonly CallType _type;
    private readonly int _concurrency;
    private readonly int _retrySlots;
    private readonly RetryPauses _pauses;
    private readonly RefusedOutcomes _refused;
    private readonly RepeatLine _own;
    private readonly RepeatLine _inherited;
    private Dictionary<CallId, TriedCall> _tried = [];
    private CallId _newest = CallId.First;
    private int _restores;
    private int _running;
    private bool _isTurnOfRepeat;
    private bool _isTurnOfInherited;

    /// <summary>Begins a tenure. The calls that are pending now count as repeats, for an earlier leader may have tried them.</summary>
    /// <param name="service">Its published calls are read.</param>
    /// <param name="type">Of the calls. The outcomes that its last queue has kept are taken over, because a tenure can lapse while the node goes on leading.</param>
    /// <param name="concurrency">So many attempts may be under way.</param>
    /// <param name="pauses">Of each call.</param>
    /// <param name="limits">The simulator lowers the number of failures that counts as an outage.</param>
    public CallQueue(ServiceCore service, CallType type, int concurrency, RetryPauses pauses, StepLimits limits = default)
    {
        (_service, _type, _concurrency, _pauses, _restores) = (service, type, concurrency, pauses, service.Restores);
        _retrySlots = Math.Max(1, concurrency - Math.Max(1, concurrency / 4));
        int downFailures = limits.Of(StepLimit.DownFailures, DownFailures);
        (_refused, _own, _inherited) = (new RefusedOutcomes(concurrency), new RepeatLine(downFailures), new RepeatLine(downFailures));
        foreach (TriedCall kept in type.Queue?._refused.Waiting.Where(IsPending) ?? [])
        {
            _refused.Add(_tried[kept.Call.Id] = kept);
            Expiring.OnOutcome(kept.Call.Id);
        }

        while (TakeNew() is { } inherited)
        {
            inherited.IsInherited = true;
            Repeat(inherited);
        }
    }

    /// <summary>Outlives <see cref="Close"/>, so a node that is elected again gives up no call whose outcome it still holds.</summary>
    public ExpiringCalls Expiring { get; } = new();

    /// <summary>When <see cref="Next"/> may have a repeat; null: not before an attempt has ended, or the service's calls have changed.</summary>
    public TimeSpan? RepeatAt
    {
        get
        {
            (TimeSpan? own, TimeSpan? inherited) = (RetryAtOf(_own), RetryAtOf(_inherited));
            return inherited < own ? inherited : own ?? inherited;
        }
    }

    /// <inheritdoc cref="RefusedOutcomes.OfferAt"/>
    public TimeSpan? OfferAt => _refused.OfferAt;

    /// <summary>The refused outcomes take so much memory that no attempt begins.</summary>
    public bool IsFull => _refused.IsFull;

    private bool HasPlace => _running < _concurrency && !_service.IsCongested && !IsFull;

    /// <summary>Any thread.</summary>
    public bool IsPending(TriedCall tried) => IsPending(tried.Call.Id);

    /// <summary>Null: this leader has not come to it.</summary>
    public TriedCall? Find(CallId id) => _tried.GetValueOrDefault(id);

    /// <summary>A pending call whose outcome the log does not take; null: there is none.</summary>
    public TriedCall? FindRefused() => _tried.Values.FirstOrDefault(tried => tried.IsRefused && IsPending(tried));

    /// <summary>A call whose attempt is under way, and began before an instant; null: there is none.</summary>
    public TriedCall? FindHung(TimeSpan begunBefore) => _tried.Values.FirstOrDefault(tried => tried.Stage == CallStage.Asking && tried.Since < begunBefore);

    /// <summary>A pending call that keeps failing; null: there is none.</summary>
    public TriedCall? FindFailing() => _tried.Values.FirstOrDefault(tried =>
        tried.Stage <= CallStage.Asking && tried.Failures >= (LineOf(tried).IsDown ? 1 : RetryPauses.StuckFailures) && IsPending(tried));

    /// <summary>Begins an attempt, which ends by <see cref="OnOutcome"/>, <see cref="OnFailed"/> or <see cref="OnInterrupted"/>. Null: none can begin now.</summary>
    public TriedCall? Next(TimeSpan now)
    {
        ForgetEnded(_own);
        ForgetEnded(_inherited);
        if (!HasPlace) return null;
        TriedCall? next = _isTurnOfRepeat ? TakeRepeat(now) ?? TakeNew() : TakeNew() ?? TakeRepeat(now);
        if (next is null) return null;
        next.Enter(CallStage.Asking, now);
        (_isTurnOfRepeat, _running) = (!next.IsRepeat, _running + 1);
        return next;
    }

    /// <summary>A refused outcome that is to be sent to the log again, until <see cref="OnEnded"/> or <see cref="OnRefused"/>. Null: none is due.</summary>
    public TriedCall? NextOffer(TimeSpan now) => _refused.Next(now);

    public void OnFailed(TriedCall tried, string error, TimeSpan now)
    {
        FreePlace(tried);
        (tried.Failures, tried.Error) = (tried.Failures + 1, error);
        tried.Enter(CallStage.Waiting, now + _pauses.After(tried.Failures));
        LineOf(tried).OnFailure();
        Repeat(tried);
    }

    /// <summary>The attempt was cancelled from outside, as when its call is given up. That is no failure of the call.</summary>
    public void OnInterrupted(TriedCall tried, TimeSpan now)
    {
        FreePlace(tried);
        tried.Enter(CallStage.Waiting, now);
        Repeat(tried);
    }

    /// <summary>The other system has answered, so the call is neither repeated nor given up by time. <see cref="OnEnded"/> or <see cref="OnRefused"/> follows.</summary>
    /// <param name="tried">Whose attempt is under way.</param>
    /// <param name="outcome">Null: the answer cannot be stored.</param>
    /// <param name="now">The present instant.</param>
    public void OnOutcome(TriedCall tried, ServiceCommand.EndCall? outcome, TimeSpan now)
    {
        tried.Enter(CallStage.Recording, now);
        tried.Outcome = outcome;
        _own.OnSuccess();
        _inherited.OnSuccess();
        if (_type.Patience is not null) Expiring.OnOutcome(tried.Call.Id);
    }

    /// <summary>The outcome is in the log, or the call has ended without it.</summary>
    public void OnEnded(TriedCall tried)
    {
        Invariant.Holds(tried.Stage is CallStage.Recording or CallStage.Offered, "only an outcome that is on its way ends a call (U12)");
        if (tried.Stage == CallStage.Offered) _refused.OnTaken(tried);
        else FreePlace(tried);
        Expiring.OnEnded(tried.Call.Id);
        _tried.Remove(tried.Call.Id);
    }

    /// <summary>The log has not taken the outcome, or may not have.</summary>
    public void OnRefused(TriedCall tried, string reason, TimeSpan now)
    {
        bool wasOffered = tried.Stage == CallStage.Offered;
        tried.Enter(CallStage.Refused, now);
        tried.Error = reason;
        if (wasOffered)
        {
            _refused.OnRefusedAgain(tried, now);
            return;
        }

        FreePlace(tried);
        _refused.Add(tried);
    }

    /// <summary>The tenure is over, and no attempt is under way. Only the refused outcomes stay, for the next tenure of this node.</summary>
    public void Close()
    {
        _tried = [];
        _own.Clear();
        _inherited.Clear();
    }

    private bool IsPending(CallId id) => _service.Published.PendingCalls.Find(id) is not null;

    /// <summary>The entry that gives the call up may be on its way through the log. An attempt could then be paid for, and its answer would come too late.</summary>
    private bool IsBeingGivenUp(PendingCall call) => _type.LeftAt(call, new(_service.JudgedTime, DateMs: 0), _service) <= TimeSpan.Zero;

    private bool NeedsAttempt(TriedCall tried) => IsPending(tried) && !IsBeingGivenUp(tried.Call);

    private RepeatLine LineOf(TriedCall tried) => tried.IsInherited ? _inherited : _own;

    /// <summary>Inherited calls leave one of the retry slots free, because their attempts may hang for longer than another call's longest pause.</summary>
    private TimeSpan? RetryAtOf(RepeatLine line)
    {
        int lineSlots = line == _inherited ? Math.Max(1, _retrySlots - 1) : _retrySlots;
        return HasPlace && _own.Running + _inherited.Running < _retrySlots && line.Running < lineSlots ? line.RepeatAt : null;
    }

    private void FreePlace(TriedCall tried)
    {
        _running--;
        if (tried.IsRepeat) LineOf(tried).OnSlotFreed();
        int repeating = _own.Running + _inherited.Running;
        Invariant.Holds(LineOf(tried).Running >= 0 && repeating <= _running, "an attempt frees its place once (U12)", repeating, _running);
    }

    private void Repeat(TriedCall tried)
    {
        tried.IsRepeat = true;
        LineOf(tried).Add(tried);
    }

    /// <summary>Releases the memory of calls that have expired, even while hung attempts keep the line from moving.</summary>
    private void ForgetEnded(RepeatLine line)
    {
        while (line.First is { } first && !NeedsAttempt(first))
        {
            line.Remove(first);
            _tried.Remove(first.Call.Id);
        }
    }

    private TriedCall? TakeNew()
    {
        // A state that has been replaced may have calls which the old one had not.
        if (_service.Restores is var restores && restores != _restores) (_restores, _newest) = (restores, CallId.First);
        foreach (PendingCall call in _service.Published.PendingCalls.After(_type.Name, _newest))
        {
            _newest = call.Id;
            if (_tried.ContainsKey(call.Id) || IsBeingGivenUp(call)) continue;
            return _tried[call.Id] = new TriedCall(call) { IsInherited = call.Id.Index < _service.TermStartIndex };
        }

        return null;
    }

    private TriedCall? TakeRepeat(TimeSpan now) =>
        _isTurnOfInherited ? TakeRepeat(_inherited, now) ?? TakeRepeat(_own, now) : TakeRepeat(_own, now) ?? TakeRepeat(_inherited, now);

    /// <summary>On its way it forgets the calls that have been given up, or are about to be.</summary>
    private TriedCall? TakeRepeat(RepeatLine line, TimeSpan now)
    {
        if (!(RetryAtOf(line) <= now)) return null;
        while (line.Take(now) is { } tried)
        {
            if (NeedsAttempt(tried))
            {
                line.OnStarted(now);
                _isTurnOfInherited = !tried.IsInherited;
                return tried;
            }

            _tried.Remove(tried.Call.Id);
        }

        return null;
    }
}
