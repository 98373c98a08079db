using DEngine.Configuration;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The context that all components of a running node share. None of them changes it.</summary>
/// <param name="Options">The validated options.</param>
/// <param name="Services">The services that the application has provided in addition to the options.</param>
/// <param name="Log">The logger for the category <see cref="EngineLog.EngineCategory"/>.</param>
internal sealed record NodeContext(DEngineOptions Options, EngineServices Services, ILogger Log)
{
    public uint NodeId => Options.Cluster.NodeId;

    public MonotonicClock Clock { get; } = new();

    public EngineMetrics Metrics { get; } = new(Options.Cluster.NodeId);

    public string DataDirectory => EngineStorage.DirectoryOf(Options);
}
