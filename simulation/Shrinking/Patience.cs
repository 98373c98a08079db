using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Shrinking;

/// <summary>Ends a run that has become longer than it is worth.</summary>
/// <param name="eventsMax">Events of nodes that a run may have.</param>
/// <param name="onlySafetyPhase">It ends with its safety phase.</param>
/// <param name="isTimeUp">Whether there is no time for any run any more.</param>
internal sealed class Patience(long eventsMax, bool onlySafetyPhase, Func<bool> isTimeUp) : IWorldWatcher
{
    private const int EventsBetweenLooks = 1024;

    /// <summary>Events of nodes so far.</summary>
    public long Events { get; private set; }

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        if (++Events > eventsMax || (Events % EventsBetweenLooks == 0 && isTimeUp())) throw new OutOfPatienceException();
    }

    public void OnSettled(TimeSpan now)
    {
        if (onlySafetyPhase) throw new OutOfPatienceException();
    }
}

/// <summary>A run was not worth its time.</summary>
internal sealed class OutOfPatienceException : Exception
{
}
