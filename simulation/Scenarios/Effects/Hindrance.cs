using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;

namespace DEngine.Simulation.Scenarios.Effects;

/// <summary>A fault that lasts, and has an effect only if something runs into it meanwhile.</summary>
/// <param name="count">Grows whenever something runs into such a fault there.</param>
/// <param name="lasts">Whether there still is one.</param>
/// <param name="reason">What to say if nothing has.</param>
internal sealed class Hindrance(Func<long> count, Func<bool> lasts, string reason)
{
    private readonly long _before = count();
    private long? _after;

    public string Reason => reason;

    public bool HasHindered => (_after ?? count()) > _before;

    /// <summary>Null: the step is no such fault.</summary>
    public static Hindrance? Of(Step step, SimulatedWorld world)
    {
        SimulatedNetwork network = world.Network;
        return (step, step is NodeStep ofNode ? world.Nodes[ofNode.Node] : null) switch
        {
            (CutStep { Links: var links }, _) => new(
                () => links.Sum(link => network.CountHindered(link).Lost), () => links.All(link => network.IsCut(link.From, link.To)),
                "the cut dropped no frame"),
            (ClogStep { Links: var links }, _) => new(
                () => links.Sum(link => network.CountHindered(link).Held), () => !links.Any(link => network.IsOpen(link.From, link.To)), "the clog held no frame"),
            (PauseStep, { } node) => new(() => node.EventsPaused, () => node.PausedUntil > world.Queue.Now, $"nothing was due at {node.Id} while it was paused"),
            (DiskHangStep, { } node) => new(() => node.JobsHung, () => node.DiskHangsUntil > world.Queue.Now, "the disk had no job while it hung"),
            (SlowStep, { } node) => new(() => node.SlowPasses, () => node.IsSlow, $"{node.Id} made no pass while it was slow"),
            _ => null,
        };
    }

    /// <summary>Ends the count if the fault is over, so that a later one does not speak for it.</summary>
    public bool TryEnd()
    {
        if (!lasts()) End();
        return _after is not null;
    }

    public void End() => _after ??= count();
}
