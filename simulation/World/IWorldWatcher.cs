using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>
/// Observes everything that happens in a world, in order, without changing it. Reports and the shrinker use it, and each implements only the methods that it
/// needs.
/// </summary>
internal interface IWorldWatcher
{
    /// <summary>Called when an external step is performed.</summary>
    void OnStep(TimeSpan now, Step step)
    {
    }

    /// <summary>Called when a frame is sent, even if it is lost immediately. The bytes are valid only during the call.</summary>
    void OnSent(in SentFrame frame, ReadOnlySpan<byte> bytes)
    {
    }

    /// <summary>Called when a frame, or a duplicate of it, arrives at a running node.</summary>
    void OnArrived(TimeSpan now, long frame)
    {
    }

    /// <summary>Called when a frame is lost in transit, because of a cut link, a node that is down, or corruption.</summary>
    void OnLost(TimeSpan now, long frame)
    {
    }

    /// <summary>
    /// Called after a node has processed an event. <see cref="SimulatedNode.Node"/> is null if the event ended the node's process.
    /// <see cref="EventKind.Fault"/> refers to the step, or the end of the safety phase, that was reported just before.
    /// </summary>
    void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
    }

    /// <summary>Called when a client begins an operation.</summary>
    void OnBegun(TimeSpan now, OperationStep operation)
    {
    }

    /// <summary>Called when a client's operation ends.</summary>
    void OnEnded(TimeSpan now, OperationStep operation, string outcome)
    {
    }

    /// <summary>Called when the safety phase ends.</summary>
    void OnSettled(TimeSpan now)
    {
    }
}

/// <summary>A frame that has been sent.</summary>
/// <param name="Id">The one-based number of the frame among all frames of the run. Duplicates share it.</param>
/// <param name="Name">Its link and ordinal.</param>
/// <param name="At">When it was sent.</param>
/// <param name="Fate">What happens to the frame.</param>
/// <param name="WasCut">Whether the link was cut.</param>
internal readonly record struct SentFrame(long Id, FrameName Name, TimeSpan At, FrameFate Fate, bool WasCut);
