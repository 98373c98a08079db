using DEngine.Simulation.Scenarios;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Runs;

/// <summary>Options for executing a run. Apart from the script and the presets, they do not affect what happens.</summary>
internal sealed record RunOptions
{
    /// <summary>The steps that are applied to the world, or null to generate them at random.</summary>
    public RunScript? Script { get; init; }

    /// <summary>The data that nodes have before their first startup.</summary>
    public IReadOnlyList<Preset> Presets { get; init; } = [];

    /// <summary>The script in which all applied steps are recorded.</summary>
    public RunScript? Recording { get; init; }

    /// <summary>An observer that is notified of all events.</summary>
    public IWorldWatcher? Watcher { get; init; }

    /// <summary>A callback that receives the world when the run is over, however it ended.</summary>
    public Action<SimulatedWorld>? OnEnd { get; init; }
}
