namespace DEngine.Events;

/// <summary>Counts the problems that are waiting for an operator, in all services of a node.</summary>
/// <param name="StuckHandlers">The number of stuck event handlers and call handlers. Only the leader reports any.</param>
/// <param name="FailedTimers">The number of timers that threw an exception.</param>
/// <param name="FailedCallResults">The number of external call results on which a service threw an exception.</param>
/// <param name="IsHeld">Whether this node is the leader and its handlers are paused.</param>
internal sealed record ServiceProblems(int StuckHandlers, int FailedTimers, int FailedCallResults, bool IsHeld)
{
    public static ServiceProblems Of(NodeHandlers handlers) => new(
        handlers.StuckEvents.Count() + handlers.StuckCalls.Count(),
        handlers.Machines.Sum(static machine => machine.Service.Published.FailedTimers.Count),
        handlers.Machines.Sum(static machine => machine.Service.Published.FailedResults.Count),
        handlers is { IsLeading: true, PauseMessage: not null });
}
