using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Orders and throttles the retries of one group of calls. Every second retry goes to the call that has been due longest, so no call starves. The others go to
/// the call that is likeliest to succeed.
/// </summary>
/// <param name="downFailures">After this many consecutive failures in the group, its external system is considered down.</param>
internal sealed class RetryQueue(int downFailures)
{
    /// <summary>While the external system is down, retries start this far apart, however many calls wait.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromMilliseconds(100);

    private static readonly Comparer<TriedCall> ByDueTime = Comparer<TriedCall>.Create(static (one, other) =>
        one.Since != other.Since ? one.Since.CompareTo(other.Since) : PendingCalls.ByAge.Compare(one.Call.Id, other.Call.Id));

    /// <summary>The call with the fewest failures is likeliest to succeed. Among equals it is the newest, for which a caller may still wait.</summary>
    private static readonly Comparer<TriedCall> BySuccessLikelihood = Comparer<TriedCall>.Create(static (one, other) =>
        one.Failures != other.Failures ? one.Failures.CompareTo(other.Failures) : PendingCalls.ByAge.Compare(other.Call.Id, one.Call.Id));

    private readonly SortedSet<TriedCall> _pausing = new(ByDueTime);
    private readonly SortedSet<TriedCall> _dueByTime = new(ByDueTime);
    private readonly SortedSet<TriedCall> _dueBySuccessLikelihood = new(BySuccessLikelihood);
    private int _failuresInARow;
    private bool _isTurnOfDueLongest;
    private TimeSpan _retriedAt;

    /// <summary>The number of this group's retries that occupy a slot.</summary>
    public int Running { get; private set; }

    public bool IsDown => _failuresInARow >= downFailures;

    /// <summary>The call with the earliest due time, or null if none waits.</summary>
    public TriedCall? First => _dueByTime.Min ?? _pausing.Min;

    /// <summary>When the next retry may start, or null if no call waits.</summary>
    public TimeSpan? RetryAt => IsDown && First?.Since < _retriedAt + ProbePause ? _retriedAt + ProbePause : First?.Since;

    /// <param name="tried">The call to add. Its due time and its failure count must not change while it is in the queue.</param>
    public void Add(TriedCall tried) => _pausing.Add(tried);

    public void Remove(TriedCall tried)
    {
        if (_dueByTime.Remove(tried)) _dueBySuccessLikelihood.Remove(tried);
        else _pausing.Remove(tried);
    }

    /// <summary>Removes and returns the call whose turn it is, or null if none is due. The turn passes only with <see cref="OnStarted"/>.</summary>
    public TriedCall? Take(TimeSpan now)
    {
        while (_pausing.Min is { } first && first.Since <= now)
        {
            _pausing.Remove(first);
            _dueByTime.Add(first);
            _dueBySuccessLikelihood.Add(first);
        }

        Invariant.Holds(_dueByTime.Count == _dueBySuccessLikelihood.Count,
            "a due call is in both sorted sets (U12)", _dueByTime.Count, _dueBySuccessLikelihood.Count);
        if ((_isTurnOfDueLongest ? _dueByTime : _dueBySuccessLikelihood).Min is not { } next) return null;
        Remove(next);
        return next;
    }

    public void OnStarted(TimeSpan now) => (Running, _retriedAt, _isTurnOfDueLongest) = (Running + 1, now, !_isTurnOfDueLongest);

    public void OnSlotFreed() => Running--;

    public void OnFailure() => _failuresInARow = Math.Min(_failuresInARow + 1, downFailures);

    public void OnSuccess() => _failuresInARow = 0;

    public void Clear()
    {
        _pausing.Clear();
        _dueByTime.Clear();
        _dueBySuccessLikelihood.Clear();
    }
}
