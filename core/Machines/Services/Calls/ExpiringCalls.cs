using System.Collections.Immutable;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Lists the pending external calls of one type that the leader gives up when they time out (U12). A call is left out if the external system has
/// already responded to this node and the outcome is only waiting to be written to the log, because a timeout would replace that outcome with
/// "unknown". The <see cref="CallQueue"/> reports the outcomes, and the event loop calls <see cref="FindExpiring"/>.
/// </summary>
internal sealed class ExpiringCalls
{
    /// <summary>The calls that have a response which the log has not accepted yet. The set is immutable because another thread reads it.</summary>
    private ImmutableHashSet<CallId> _responded = [];

    /// <summary>
    /// Where the scans of the inherited calls and of this term's calls resume. Every call that a scan has passed has an outcome or has ended. Without these
    /// cursors, each pass of the loop would step over all the outcomes that wait for the log, and there can be tens of thousands.
    /// </summary>
    private (CallId Inherited, CallId Own) _cursors;

    private (long TermStartIndex, int Restores)? _cursorsValidFor;

    public void OnOutcome(CallId id) => _responded = _responded.Add(id);

    public void OnEnded(CallId id) => _responded = _responded.Remove(id);

    /// <summary>Returns the calls of earlier terms and the calls of this term. Each sequence is in the order in which its calls expire.</summary>
    public IEnumerable<PendingCall>[] FindExpiring(ServiceCore service, string message)
    {
        (long termStart, int restores, PendingCalls pending) = (service.TermStartIndex, service.Restores, service.Applied.PendingCalls);
        if (_cursorsValidFor != (termStart, restores)) (_cursorsValidFor, _cursors) = ((termStart, restores), (CallId.First, new CallId("", termStart, 0)));
        return
        [
            AwaitingResponse(pending, message, ref _cursors.Inherited).TakeWhile(call => call.Id.Index < termStart),
            AwaitingResponse(pending, message, ref _cursors.Own),
        ];
    }

    private IEnumerable<PendingCall> AwaitingResponse(PendingCalls pending, string message, ref CallId cursor)
    {
        ImmutableHashSet<CallId> responded = _responded;
        if (responded.IsEmpty) return pending.After(message, cursor);
        foreach (PendingCall call in pending.After(message, cursor).TakeWhile(call => responded.Contains(call.Id))) cursor = call.Id;
        return pending.After(message, cursor).Where(call => !responded.Contains(call.Id));
    }
}
