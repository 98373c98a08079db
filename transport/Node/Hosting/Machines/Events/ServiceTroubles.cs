namespace DEngine.Events;

/// <summary>Counts what waits for an operator in all services of a node.</summary>
/// <param name="StuckHandlers">Of events and of calls. Only the leader knows of any.</param>
/// <param name="FailedTimers">Timers that have thrown.</param>
/// <param name="FailedCallResults">Results of calls on which a service has thrown.</param>
/// <param name="IsHeld">This node leads, and holds its handlers back.</param>
internal sealed record ServiceTroubles(int StuckHandlers, int FailedTimers, int FailedCallResults, bool IsHeld)
{
    public static ServiceTroubles Of(NodeHandlers handlers) => new(
        handlers.StuckEvents.Count() + handlers.StuckCalls.Count(),
        handlers.Machines.Sum(static machine => machine.Service.Published.FailedTimers.Count),
        handlers.Machines.Sum(static machine => machine.Service.Published.FailedResults.Count),
        handlers is { IsLeading: true, Hold: not null });
}
