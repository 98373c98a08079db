using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks the manual's guarantees for one leader's attempts at external calls in one term (U12). A call that has an outcome is neither retried nor timed
/// out, and no attempt follows a timeout. A retry waits for its pause, which doubles with each failure. A call is "inherited" if it was already pending
/// when the leader's tenure began, and such calls must not delay the retries of the others. Among the inherited calls, and among the others, at least
/// every second retry goes to the call that has been due longest.
/// </summary>
/// <param name="term">The term that the node leads.</param>
internal sealed class AttemptChecker(long term)
{
    private readonly HashSet<CallId> _callsWithOutcome = [];
    private readonly HashSet<CallId> _inherited = [];
    private readonly HashSet<CallId> _givenUp = [];
    private readonly List<(PendingCall Call, TimeSpan DueAt)> _waiting = [];
    private readonly Dictionary<CallId, TimeSpan> _lastPauses = [];

    /// <summary>The groups of calls whose last retry skipped the call that had been due longest.</summary>
    private readonly HashSet<(string Message, bool IsInherited)> _passedOver = [];

    /// <summary>For each type, the consecutive failures of calls that are not inherited.</summary>
    private readonly Dictionary<string, int> _ownFailures = [];

    public long Term => term;

    /// <summary>
    /// Returns the checker for a later tenure in the same term. Retries start over, but an outcome or a decision to time out a call still counts.
    /// </summary>
    public AttemptChecker ForNextTenure()
    {
        var next = new AttemptChecker(term);
        next._callsWithOutcome.UnionWith(_callsWithOutcome);
        next._givenUp.UnionWith(_givenUp);
        return next;
    }

    public bool IsInherited(PendingCall call) => _inherited.Contains(call.Id);

    public void OnInherited(PendingCall call) => _inherited.Add(call.Id);

    /// <summary>Records that a call needs a retry from the time <paramref name="at"/>.</summary>
    public void OnDue(PendingCall call, TimeSpan at) => _waiting.Add((call, at));

    public void OnFailed(PendingCall call, RetryBackoff pauses, TimeSpan now)
    {
        if (!IsInherited(call)) _ownFailures[call.Message] = _ownFailures.GetValueOrDefault(call.Message) + 1;
        TimeSpan pause = _lastPauses.TryGetValue(call.Id, out TimeSpan last) ? 2 * last : pauses.Min;
        OnDue(call, now + (_lastPauses[call.Id] = pause < pauses.Max ? pause : pauses.Max));
    }

    public void OnOutcome(PendingCall call)
    {
        _callsWithOutcome.Add(call.Id);
        _ownFailures.Remove(call.Message);
    }

    /// <param name="call">The call whose attempt begins.</param>
    /// <param name="pending">The calls that have not ended.</param>
    /// <param name="isOverdue">Returns whether a call's time limit has expired. Such a call need not be retried.</param>
    /// <param name="now">The current time.</param>
    public void OnAttempt(PendingCall call, PendingCalls pending, Func<PendingCall, bool> isOverdue, TimeSpan now)
    {
        if (_givenUp.Contains(call.Id)) throw Violation($"the call {call.Id.Key} is made by the leader that is giving it up");
        if (_callsWithOutcome.Contains(call.Id)) throw Violation($"the call {call.Id.Key} is made again by the leader that has its outcome");
        _waiting.RemoveAll(waiting => pending.Find(waiting.Call.Id) is null);
        if (!_waiting.Exists(waiting => waiting.Call.Id == call.Id)) return;
        if (_waiting.Find(waiting => waiting.Call.Id == call.Id).DueAt is var dueAt && now < dueAt)
            throw Violation($"the call {call.Id.Key} is retried at {now}, before its pause ends at {dueAt}");
        (string, bool) group = GroupOf(call);
        PendingCall longest = _waiting.Where(waiting => GroupOf(waiting.Call) == group && (waiting.Call.Id == call.Id || !isOverdue(waiting.Call)))
            .OrderBy(static waiting => (waiting.DueAt, waiting.Call.Id.Index))
            .ThenBy(static waiting => waiting.Call.Id.Key, StringComparer.Ordinal).First().Call;
        if (longest.Id == call.Id) _passedOver.Remove(group);
        else if (!_passedOver.Add(group)) throw Violation($"two retries in a row skip the call {longest.Id.Key}, which has been due longest");
        _waiting.RemoveAll(waiting => waiting.Call.Id == call.Id);
    }

    /// <summary>
    /// Checks that no call which is not inherited is due for a retry. Call it when the leader has started all the attempts of a type that it wants to, and
    /// a slot for a retry is still free.
    /// </summary>
    /// <param name="message">The type of call.</param>
    /// <param name="now">The current time.</param>
    /// <param name="downFailures">After this many consecutive failures of the leader's own calls, their retries are throttled.</param>
    /// <param name="needsRetry">Whether a call is pending and still has time left.</param>
    public void OnFreeSlot(string message, TimeSpan now, int downFailures, Func<PendingCall, bool> needsRetry)
    {
        if (_ownFailures.GetValueOrDefault(message) >= downFailures) return;
        foreach ((PendingCall call, TimeSpan dueAt) in _waiting)
        {
            if (dueAt <= now && GroupOf(call) == (message, false) && needsRetry(call))
                throw Violation($"the call {call.Id.Key} is not retried although a slot is free, and its pause ended at {dueAt}");
        }
    }

    /// <summary>Checks a leader's proposal to time out a call.</summary>
    public void OnGivenUp(CallId id)
    {
        if (_callsWithOutcome.Contains(id)) throw Violation($"the call {id.Key} is given up by the leader that has its outcome");
        _givenUp.Add(id);
    }

    private static ViolationException Violation(string what) => new($"OWN {what} (U12)");

    private (string Message, bool IsInherited) GroupOf(PendingCall call) => (call.Message, IsInherited(call));
}
