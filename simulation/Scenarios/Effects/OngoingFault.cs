using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;

namespace DEngine.Simulation.Scenarios.Effects;

/// <summary>Tracks an ongoing fault, which has an effect only if something runs into it while it lasts.</summary>
/// <param name="count">Returns a counter that increases whenever something runs into such a fault on the affected links or node.</param>
/// <param name="lasts">Returns whether the fault is still active.</param>
/// <param name="reason">The message to report if nothing ran into the fault.</param>
internal sealed class OngoingFault(Func<long> count, Func<bool> lasts, string reason)
{
    private readonly long _before = count();
    private long? _after;

    public string Reason => reason;

    public bool HasHadEffect => (_after ?? count()) > _before;

    /// <summary>Creates a tracker for a step, or returns null if the step is not an ongoing fault.</summary>
    public static OngoingFault? Of(Step step, SimulatedWorld world)
    {
        SimulatedNetwork network = world.Network;
        return (step, step is NodeStep ofNode ? world.Nodes[ofNode.Node] : null) switch
        {
            (CutStep { Links: var links }, _) => new(
                () => links.Sum(link => network.CountHindered(link).Lost), () => links.All(link => network.IsCut(link.From, link.To)),
                "the cut dropped no frame"),
            (ClogStep { Links: var links }, _) => new(
                () => links.Sum(link => network.CountHindered(link).Held),
                () => !links.Any(link => network.IsOpen(link.From, link.To)), "the clog held no frame"),
            (PauseStep, { } node) =>
                new(() => node.EventsPaused, () => node.PausedUntil > world.Queue.Now, $"nothing was due at {node.Id} while it was paused"),
            (DiskHangStep, { } node) => new(() => node.JobsHung, () => node.DiskHangsUntil > world.Queue.Now, "the disk had no job while it hung"),
            (SlowStep, { } node) => new(() => node.SlowPasses, () => node.IsSlow, $"{node.Id} made no pass while it was slow"),
            _ => null,
        };
    }

    /// <summary>
    /// Stops counting if the fault is over, so that it does not get credit for the effects of a later fault. Returns whether counting has stopped.
    /// </summary>
    public bool TryEnd()
    {
        if (!lasts()) End();
        return _after is not null;
    }

    public void End() => _after ??= count();
}
