using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Decides which calls of one type are tried while their node leads (U12). New calls and repeats take turns, and repeats leave a quarter of the places free, so
/// calls that keep failing delay no new one. None of this is replicated: a new leader tries every pending call again. One thread at a time.
/// </summary>
/// <param name="service">Its published calls are read.</param>
/// <param name="message">The name of the request.</param>
/// <param name="concurrency">So many attempts may be under way.</param>
/// <param name="pauses">Of each call.</param>
internal sealed class CallQueue(ServiceCore service, string message, int concurrency, RetryPauses pauses)
{
    /// <summary>After so many failures without one success the other system counts as down.</summary>
    private const int DownFailures = 100;

    /// <summary>While it is down, repeats begin so far apart, however many calls wait. The first success ends that.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<CallId, TriedCall> _tried = [];
    private readonly PriorityQueue<TriedCall, (TimeSpan At, long Turn)> _waiting = new();
    private CallId _newest = CallId.First;
    private int _restores = service.Restores;
    private int _running;
    private int _repeating;
    private int _failuresInARow;
    private long _turn;
    private bool _isTurnOfRepeat;
    private TimeSpan _repeatedAt;

    /// <summary>When <see cref="Next"/> has a repeat; null: not before an attempt has ended.</summary>
    public TimeSpan? RepeatAt => _running == concurrency || _repeating >= concurrency - (concurrency > 1 ? Math.Max(1, concurrency / 4) : 0) || !TryPeekWaiting(out TimeSpan at)
        ? null : IsDown && at < _repeatedAt + ProbePause ? _repeatedAt + ProbePause : at;

    private bool IsDown => _failuresInARow >= DownFailures;

    /// <summary>Any thread.</summary>
    public bool IsPending(TriedCall tried) => service.Published.PendingCalls.Find(tried.Call.Id) is not null;

    /// <summary>Null: this node has not tried it.</summary>
    public TriedCall? Find(CallId id) => _tried.GetValueOrDefault(id);

    /// <summary>A pending call that keeps failing, or a call whose attempt is under way and began before an instant; null: there is none.</summary>
    public TriedCall? FindStuck(TimeSpan begunBefore) =>
        _tried.Values.FirstOrDefault(tried => tried.BegunAt < begunBefore || (tried.Failures >= (IsDown ? 1 : RetryPauses.StuckFailures) && IsPending(tried)));

    /// <summary>Begins an attempt, which has its place until one of the three methods below is told. Null: none can begin now.</summary>
    public TriedCall? Next(TimeSpan now)
    {
        if (_running == concurrency) return null;
        bool hasRepeat = RepeatAt <= now;
        TriedCall? next = hasRepeat && _isTurnOfRepeat ? null : TakeNew();
        _isTurnOfRepeat = next is not null;
        if (next is null && hasRepeat) (next, _repeatedAt) = (_waiting.Dequeue(), now);
        if (next is null) return null;
        (next.BegunAt, _running, _repeating) = (now, _running + 1, _repeating + (next.Failures > 0 ? 1 : 0));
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
        _waiting.Enqueue(tried, (now + pauses.After(tried.Failures), _turn++));
    }

    /// <summary>The node has stopped leading, or the call was given up. That is no failure of the call.</summary>
    public void OnInterrupted(TriedCall tried, TimeSpan now)
    {
        Release(tried);
        _waiting.Enqueue(tried, (now, _turn++));
    }

    private void Release(TriedCall tried) => (tried.BegunAt, _running, _repeating) = (null, _running - 1, _repeating - (tried.Failures > 0 ? 1 : 0));

    private TriedCall? TakeNew()
    {
        // A state that has been replaced may have calls which the old one had not.
        if (service.Restores is var restores && restores != _restores) (_restores, _newest) = (restores, CallId.First);
        foreach (PendingCall call in service.Published.PendingCalls.After(message, _newest))
        {
            _newest = call.Id;
            if (!_tried.ContainsKey(call.Id)) return _tried[call.Id] = new TriedCall(call);
        }

        return null;
    }

    /// <summary>It forgets the calls at the front that have ended meanwhile.</summary>
    private bool TryPeekWaiting(out TimeSpan at)
    {
        while (_waiting.TryPeek(out TriedCall? first, out (TimeSpan At, long) due))
        {
            at = due.At;
            if (IsPending(first)) return true;
            _tried.Remove(_waiting.Dequeue().Call.Id);
        }

        at = default;
        return false;
    }
}

/// <summary>What a leader knows of its own attempts at one call.</summary>
internal sealed class TriedCall(PendingCall call)
{
    public PendingCall Call => call;

    public int Failures { get; set; }

    /// <summary>Of the last attempt that has failed; null: none has.</summary>
    public string? Error { get; set; }

    /// <summary>Of the attempt that is under way; null: none is.</summary>
    public TimeSpan? BegunAt { get; set; }
}
