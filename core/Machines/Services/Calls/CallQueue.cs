using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides which calls of one type are tried during one tenure of a leader (U12). New calls and repeats take turns, and repeats leave a quarter of the places free,
/// so calls that keep failing delay no new one. None of this is replicated: the next leader repeats every pending call. One thread at a time.
/// </summary>
internal sealed class CallQueue
{
    /// <summary>After so many failures without one success the other system counts as down.</summary>
    private const int DownFailures = 100;

    /// <summary>While it is down, repeats begin so far apart, however many calls wait. The first success ends that.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromMilliseconds(100);

    private readonly ServiceCore _service;
    private readonly string _message;
    private readonly int _concurrency;
    private readonly RetryPauses _pauses;
    private readonly Dictionary<CallId, TriedCall> _tried = [];
    private readonly PriorityQueue<TriedCall, TimeSpan> _pausing = new();

    /// <summary>The call that is likeliest to succeed comes first: that with the fewest failures, and of those the newest.</summary>
    private readonly PriorityQueue<TriedCall, (int Failures, long Age)> _due = new();
    private CallId _newest = CallId.First;
    private int _restores;
    private int _running;
    private int _repeating;
    private int _failuresInARow;
    private bool _isTurnOfRepeat;
    private TimeSpan _repeatedAt;

    /// <param name="service">Its published calls are read. Those that are pending now count as repeats, for an earlier leader may have tried them.</param>
    /// <param name="message">The name of the request.</param>
    /// <param name="concurrency">So many attempts may be under way.</param>
    /// <param name="pauses">Of each call.</param>
    public CallQueue(ServiceCore service, string message, int concurrency, RetryPauses pauses)
    {
        (_service, _message, _concurrency, _pauses, _restores) = (service, message, concurrency, pauses, service.Restores);
        while (TakeNew() is { } inherited) Repeat(inherited);
    }

    /// <summary>When <see cref="Next"/> may have a repeat; null: not before an attempt has ended, or the service's calls have changed.</summary>
    public TimeSpan? RepeatAt
    {
        get
        {
            if (!HasPlace || _repeating >= _concurrency - (_concurrency > 1 ? Math.Max(1, _concurrency / 4) : 0)) return null;
            TimeSpan? at = _due.Count > 0 ? TimeSpan.Zero : _pausing.TryPeek(out _, out TimeSpan first) ? first : null;
            return IsDown && at < _repeatedAt + ProbePause ? _repeatedAt + ProbePause : at;
        }
    }

    private bool HasPlace => _running < _concurrency && !_service.IsCongested;

    private bool IsDown => _failuresInARow >= DownFailures;

    /// <summary>Any thread.</summary>
    public bool IsPending(TriedCall tried) => _service.Published.PendingCalls.Find(tried.Call.Id) is not null;

    /// <summary>Null: this leader has not come to it.</summary>
    public TriedCall? Find(CallId id) => _tried.GetValueOrDefault(id);

    /// <summary>A pending call that keeps failing, or a call whose attempt is under way and began before an instant; null: there is none.</summary>
    public TriedCall? FindStuck(TimeSpan begunBefore) =>
        _tried.Values.FirstOrDefault(tried => tried.BegunAt < begunBefore || (tried.Failures >= (IsDown ? 1 : RetryPauses.StuckFailures) && IsPending(tried)));

    /// <summary>Begins an attempt, which has its place until <see cref="OnEnded"/>, <see cref="OnFailed"/> or <see cref="OnInterrupted"/>. Null: none can begin now.</summary>
    public TriedCall? Next(TimeSpan now)
    {
        if (!HasPlace) return null;
        TriedCall? next = _isTurnOfRepeat ? TakeRepeat(now) ?? TakeNew() : TakeNew() ?? TakeRepeat(now);
        if (next is null) return null;
        (next.BegunAt, _isTurnOfRepeat, _running, _repeating) = (now, !next.IsRepeat, _running + 1, _repeating + (next.IsRepeat ? 1 : 0));
        return next;
    }

    /// <summary>The outcome is in the log.</summary>
    public void OnEnded(TriedCall tried)
    {
        Release(tried);
        _tried.Remove(tried.Call.Id);
        _failuresInARow = 0;
    }

    public void OnFailed(TriedCall tried, string error, TimeSpan now)
    {
        Release(tried);
        (tried.Failures, tried.Error, _failuresInARow) = (tried.Failures + 1, error, Math.Min(_failuresInARow + 1, DownFailures));
        _pausing.Enqueue(tried, now + _pauses.After(tried.Failures));
    }

    /// <summary>The attempt was cancelled from outside, as when its call is given up. That is no failure of the call.</summary>
    public void OnInterrupted(TriedCall tried)
    {
        Release(tried);
        Repeat(tried);
    }

    private void Release(TriedCall tried) => (tried.BegunAt, tried.Refusal, _running, _repeating) = (null, null, _running - 1, _repeating - (tried.IsRepeat ? 1 : 0));

    private void Repeat(TriedCall tried)
    {
        tried.IsRepeat = true;
        _due.Enqueue(tried, (tried.Failures, -tried.Call.Id.Index));
    }

    private TriedCall? TakeNew()
    {
        // A state that has been replaced may have calls which the old one had not.
        if (_service.Restores is var restores && restores != _restores) (_restores, _newest) = (restores, CallId.First);
        foreach (PendingCall call in _service.Published.PendingCalls.After(_message, _newest))
        {
            _newest = call.Id;
            if (!_tried.ContainsKey(call.Id)) return _tried[call.Id] = new TriedCall(call);
        }

        return null;
    }

    /// <summary>On its way it forgets the calls that have been given up.</summary>
    private TriedCall? TakeRepeat(TimeSpan now)
    {
        if (!(RepeatAt <= now)) return null;
        while (_pausing.TryPeek(out _, out TimeSpan at) && at <= now) Repeat(_pausing.Dequeue());
        while (_due.TryDequeue(out TriedCall? tried, out _))
        {
            if (IsPending(tried))
            {
                _repeatedAt = now;
                return tried;
            }

            _tried.Remove(tried.Call.Id);
        }

        return null;
    }
}

/// <summary>What a leader knows of its own attempts at one call.</summary>
internal sealed class TriedCall(PendingCall call)
{
    public PendingCall Call => call;

    /// <summary>It has been tried before, here or perhaps by an earlier leader.</summary>
    public bool IsRepeat { get; set; }

    public int Failures { get; set; }

    /// <summary>Why the log does not take the outcome that the attempt under way has; null: it has not refused it.</summary>
    public string? Refusal { get; set; }

    /// <summary>Of the last attempt that has failed; null: none has.</summary>
    public string? Error { get; set; }

    /// <summary>Of the attempt that is under way; null: none is.</summary>
    public TimeSpan? BegunAt { get; set; }
}
