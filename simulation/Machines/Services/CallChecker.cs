using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;
using static DEngine.Simulation.Machines.Services.AlarmService;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that an external call stays pending until the service gets its result, and that the service gets exactly one result. The result is an outcome that
/// the external system returned for this very call, or "unknown" after its deadline (U12). The checker relies only on the commands of the
/// <see cref="AlarmService"/>. These do not reveal every date that a leader has seen, so the timing of a call that ends in a later term is left to
/// <see cref="CallTimeChecker"/> and <see cref="CallAgeChecker"/>.
/// </summary>
internal sealed class CallChecker
{
    private readonly SortedDictionary<string, (CallId Id, TimeSpan MadeAt, long Term, object Request)> _pending = new(StringComparer.Ordinal);

    /// <summary>Checks the result that the service gets for a pending call.</summary>
    public void OnResult(TimeSpan time, long term, KeptCommand result, object request, ExternalSystem outside)
    {
        if (!_pending.Remove(result.Key, out (CallId Id, TimeSpan MadeAt, long Term, object Request) call) || !call.Request.Equals(request))
            throw Violation($"the call {result.Key} gets a result although it has had one, or was never made");
        if (result.Outcome == CallOutcome.Unknown && (request is not Question || (term == call.Term && time < call.MadeAt + CallTimeout)))
            throw Violation($"the call {result.Key} was made at {call.MadeAt}, but is given up early, at {time}");
        if (result.Outcome != CallOutcome.Unknown && !outside.HasGiven(call.Id, result.Outcome!.Value, result.Body.Span))
            throw Violation($"the call {result.Key} of entry {call.Id.Index} gets an outcome that the external system did not return for it");
    }

    /// <param name="context">The entry's context.</param>
    /// <param name="done">The command, or null if it threw an exception or was dropped.</param>
    /// <param name="shown">The service's pending calls after the entry.</param>
    public void OnApplied(in ApplyContext context, object? done, IEnumerable<CallId> shown)
    {
        foreach (IRequest request in PartsOf(done).Select(RequestOf).OfType<IRequest>())
        {
            if (!_pending.TryAdd(request.Matter.Key, (new CallId(request.Matter.Key, context.Index, context.Origin), context.Time, context.Term, request)))
                throw Violation($"the call {request.Matter.Key} is made while one with that key is pending");
        }

        if (!shown.OrderBy(id => id.Key, StringComparer.Ordinal).SequenceEqual(_pending.Values.Select(call => call.Id)))
            throw Violation(
                $"the pending calls are [{string.Join(", ", shown)}], but should be [{string.Join(", ", _pending.Values.Select(call => call.Id))}]");
    }

    private static ViolationException Violation(string what) => new($"{what} (U12)");
}
