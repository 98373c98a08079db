using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides which calls of one type are tried during one tenure of a leader, and keeps their outcomes until the log takes them (U12). New calls and repeats take
/// turns, and repeats leave a quarter of the places free. Every other repeat goes to the call that has been due longest, so no call starves. None of this is
/// replicated: the next leader repeats every pending call. One thread at a time.
/// </summary>
internal sealed class CallQueue
{
    /// <summary>After so many failures without one success the other system counts as down.</summary>
    private const int DownFailures = 100;

    /// <summary>While it is down, repeats begin so far apart, however many calls wait. The first success ends that.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromMilliseconds(100);

    private readonly ServiceCore _service;
    private readonly CallType _type;
    private readonly int _concurrency;
    private readonly int _downFailures;
    private readonly RetryPauses _pauses;
    private readonly RefusedOutcomes _refused;
    private Dictionary<CallId, TriedCall> _tried = [];
    private RepeatLine _repeats = new();
    private CallId _newest = CallId.First;
    private int _restores;
    private int _running;
    private int _repeating;
    private int _failuresInARow;
    private bool _isTurnOfRepeat;
    private bool _isTurnOfDueLongest;
    private TimeSpan _repeatedAt;

    /// <summary>Begins a tenure. The calls that are pending now count as repeats, for an earlier leader may have tried them.</summary>
    /// <param name="service">Its published calls are read.</param>
    /// <param name="type">Of the calls. The outcomes that its last queue has kept are taken over, because a tenure can lapse while the node goes on leading.</param>
    /// <param name="concurrency">So many attempts may be under way.</param>
    /// <param name="pauses">Of each call.</param>
    /// <param name="limits">The simulator lowers the number of failures that counts as an outage.</param>
    public CallQueue(ServiceCore service, CallType type, int concurrency, RetryPauses pauses, StepLimits limits = default)
    {
        _downFailures = limits.Of(StepLimit.DownFailures, DownFailures);
        (_service, _type, _concurrency, _pauses, _restores) = (service, type, concurrency, pauses, service.Restores);
        (_refused, Expiring) = (new RefusedOutcomes(concurrency), ExpiringCalls.At(service.TermStartIndex));
        foreach (TriedCall kept in type.Queue?._refused.Waiting.Where(IsPending) ?? [])
        {
            _refused.Add(_tried[kept.Call.Id] = kept);
        }

        while (TakeNew() is { } inherited) Repeat(inherited);
    }

    /// <summary>Any thread.</summary>
    public ExpiringCalls Expiring { get; private set; }

    /// <summary>When <see cref="Next"/> may have a repeat; null: not before an attempt has ended, or the service's calls have changed.</summary>
    public TimeSpan? RepeatAt
    {
        get
        {
            if (!HasPlace || _repeating >= _concurrency - (_concurrency > 1 ? Math.Max(1, _concurrency / 4) : 0)) return null;
            TimeSpan? at = _repeats.FirstDueAt;
            return IsDown && at < _repeatedAt + ProbePause ? _repeatedAt + ProbePause : at;
        }
    }

    /// <inheritdoc cref="RefusedOutcomes.OfferAt"/>
    public TimeSpan? OfferAt => _refused.OfferAt;

    /// <summary>The refused outcomes take so much memory that no attempt begins.</summary>
    public bool IsFull => _refused.IsFull;

    private bool HasPlace => _running < _concurrency && !_service.IsCongested && !IsFull;

    private bool IsDown => _failuresInARow >= _downFailures;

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
        tried.Stage <= CallStage.Asking && tried.Failures >= (IsDown ? 1 : RetryPauses.StuckFailures) && IsPending(tried));

    /// <summary>Begins an attempt, which ends by <see cref="OnOutcome"/>, <see cref="OnFailed"/> or <see cref="OnInterrupted"/>. Null: none can begin now.</summary>
    public TriedCall? Next(TimeSpan now)
    {
        ForgetGivenUp();
        if (!HasPlace) return null;
        TriedCall? next = _isTurnOfRepeat ? TakeRepeat(now) ?? TakeNew() : TakeNew() ?? TakeRepeat(now);
        if (next is null) return null;
        next.Enter(CallStage.Asking, now);
        (_isTurnOfRepeat, _running, _repeating) = (!next.IsRepeat, _running + 1, _repeating + (next.IsRepeat ? 1 : 0));
        return next;
    }

    /// <summary>A refused outcome that is to be sent to the log again, until <see cref="OnEnded"/> or <see cref="OnRefused"/>. Null: none is due.</summary>
    public TriedCall? NextOffer(TimeSpan now) => _refused.Next(now);

    public void OnFailed(TriedCall tried, string error, TimeSpan now)
    {
        FreePlace(tried);
        (tried.Failures, tried.Error, _failuresInARow) = (tried.Failures + 1, error, Math.Min(_failuresInARow + 1, _downFailures));
        tried.Enter(CallStage.Waiting, now + _pauses.After(tried.Failures));
        if (_type.Patience is not null) Expiring = Expiring.With(tried.Call.Id);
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
        (tried.Outcome, _failuresInARow) = (outcome, 0);
        if (_type.Patience is not null) Expiring = Expiring.Without(tried.Call.Id);
    }

    /// <summary>The outcome is in the log, or the call has ended without it.</summary>
    public void OnEnded(TriedCall tried)
    {
        Invariant.Holds(tried.Stage is CallStage.Recording or CallStage.Offered, "only an outcome that is on its way ends a call (U12)");
        if (tried.Stage == CallStage.Offered) _refused.OnTaken(tried);
        else FreePlace(tried);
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
    public void Close() => (_tried, _repeats, Expiring) = ([], new(), Expiring with { Known = Expiring.Known.Clear() });

    private bool IsPending(CallId id) => _service.Published.PendingCalls.Find(id) is not null;

    /// <summary>The entry that gives the call up may be on its way through the log. An attempt could then be paid for, and its answer would come too late.</summary>
    private bool IsBeingGivenUp(PendingCall call) => _type.LeftAt(call, new(_service.JudgedTime, DateMs: 0)) <= TimeSpan.Zero && Expiring.Known.Contains(call.Id);

    private void FreePlace(TriedCall tried)
    {
        (_running, _repeating) = (_running - 1, _repeating - (tried.IsRepeat ? 1 : 0));
        Invariant.Holds(_repeating >= 0 && _repeating <= _running, "an attempt frees its place once (U12)", _repeating, _running);
    }

    private void Repeat(TriedCall tried)
    {
        tried.IsRepeat = true;
        _repeats.Add(tried);
    }

    /// <summary>Calls are given up oldest first. Their ids must go at once, or the loop would pass over all of them in each pass.</summary>
    private void ForgetGivenUp()
    {
        while (Expiring.Known is [var oldest, ..] && !IsPending(oldest))
        {
            Expiring = Expiring.Without(oldest);
            if (Find(oldest) is not { Stage: CallStage.Waiting } waiting) continue;
            _repeats.Remove(waiting);
            _tried.Remove(oldest);
        }
    }

    private TriedCall? TakeNew()
    {
        // A state that has been replaced may have calls which the old one had not.
        if (_service.Restores is var restores && restores != _restores) (_restores, _newest) = (restores, CallId.First);
        foreach (PendingCall call in _service.Published.PendingCalls.After(_type.Name, _newest))
        {
            _newest = call.Id;
            bool isNew = !_tried.ContainsKey(call.Id);
            if (_type.Patience is not null) Expiring = isNew ? Expiring.WithNew(call.Id) : Expiring.UpTo(call.Id);
            if (isNew && !IsBeingGivenUp(call)) return _tried[call.Id] = new TriedCall(call);
        }

        return null;
    }

    /// <summary>On its way it forgets the calls that have been given up, or are about to be.</summary>
    private TriedCall? TakeRepeat(TimeSpan now)
    {
        if (!(RepeatAt <= now)) return null;
        while (_repeats.Take(now, _isTurnOfDueLongest) is { } tried)
        {
            if (IsPending(tried) && !IsBeingGivenUp(tried.Call))
            {
                (_repeatedAt, _isTurnOfDueLongest) = (now, !_isTurnOfDueLongest);
                return tried;
            }

            _tried.Remove(tried.Call.Id);
        }

        return null;
    }
}
