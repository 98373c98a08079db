using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// What the manual promises of one leader's attempts in one term (U12). A call that has an outcome is neither repeated nor given up. An inherited call is given up
/// only after an attempt has failed, and no attempt follows that. Of two repeats in a row, one goes to the call that has been due longest.
/// </summary>
/// <param name="term">In which the node leads.</param>
internal sealed class AttemptChecker(long term)
{
    private readonly HashSet<CallId> _answered = [];
    private readonly HashSet<CallId> _failed = [];
    private readonly HashSet<CallId> _givenUp = [];
    private readonly List<(PendingCall Call, TimeSpan DueAt)> _waiting = [];

    /// <summary>The types of call whose last repeat has passed over the call that was due longest.</summary>
    private readonly HashSet<string> _passedOver = [];

    public long Term => term;

    /// <summary>A call needs a repeat from an instant on.</summary>
    public void OnDue(PendingCall call, TimeSpan at) => _waiting.Add((call, at));

    public void OnFailed(PendingCall call, TimeSpan dueAt)
    {
        _failed.Add(call.Id);
        OnDue(call, dueAt);
    }

    public void OnOutcome(PendingCall call) => _answered.Add(call.Id);

    /// <param name="call">Whose attempt begins.</param>
    /// <param name="pending">The calls that have not ended.</param>
    /// <param name="isOverdue">Whether a call's time is over. Such a call is owed no turn.</param>
    public void OnAttempt(PendingCall call, PendingCalls pending, Func<PendingCall, bool> isOverdue)
    {
        if (_givenUp.Contains(call.Id)) throw Wrong($"the call {call.Id.Key} is made by the leader that is giving it up");
        if (_answered.Contains(call.Id)) throw Wrong($"the call {call.Id.Key} is made again by the leader that has its outcome");
        _waiting.RemoveAll(waiting => pending.Find(waiting.Call.Id) is null);
        if (!_waiting.Exists(waiting => waiting.Call.Id == call.Id)) return;
        PendingCall longest = _waiting.Where(waiting => waiting.Call.Message == call.Message && (waiting.Call.Id == call.Id || !isOverdue(waiting.Call)))
            .OrderBy(static waiting => (waiting.DueAt, waiting.Call.Id.Index)).ThenBy(static waiting => waiting.Call.Id.Key, StringComparer.Ordinal).First().Call;
        if (longest.Id == call.Id) _passedOver.Remove(call.Message);
        else if (!_passedOver.Add(call.Message)) throw Wrong($"two repeats in a row pass over the call {longest.Id.Key}, which has been due longest");
        _waiting.RemoveAll(waiting => waiting.Call.Id == call.Id);
    }

    /// <summary>The leader proposes to give a call up by time.</summary>
    public void OnGivenUp(CallId id, bool isInherited)
    {
        if (_answered.Contains(id)) throw Wrong($"the call {id.Key} is given up by the leader that has its outcome");
        if (isInherited && !_failed.Contains(id)) throw Wrong($"the call {id.Key} of an earlier term is given up before an attempt of this leader has failed");
        _givenUp.Add(id);
    }

    private static ViolationException Wrong(string what) => new($"OWN {what} (U12)");
}
