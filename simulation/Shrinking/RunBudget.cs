using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Shrinking;

/// <summary>Aborts a run that has become too long to be worthwhile.</summary>
/// <param name="eventsMax">The maximum number of node events in the run.</param>
/// <param name="onlySafetyPhase">Whether to abort the run at the end of its safety phase.</param>
/// <param name="isTimeUp">Returns whether the shrinker's total time is used up.</param>
internal sealed class RunBudget(long eventsMax, bool onlySafetyPhase, Func<bool> isTimeUp) : IWorldWatcher
{
    private const int EventsBetweenChecks = 1024;

    /// <summary>The number of node events so far.</summary>
    public long Events { get; private set; }

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        if (++Events > eventsMax || (Events % EventsBetweenChecks == 0 && isTimeUp())) throw new RunBudgetExceededException();
    }

    public void OnSettled(TimeSpan now)
    {
        if (onlySafetyPhase) throw new RunBudgetExceededException();
    }
}

/// <summary>The exception that aborts a run that is not worth continuing.</summary>
internal sealed class RunBudgetExceededException : Exception
{
}
