using DEngine.Configuration;
using DEngine.Engine.Texts;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>What every part of a running node knows, and none of them changes.</summary>
/// <param name="Options">Checked.</param>
/// <param name="Services">What the application has given beside.</param>
/// <param name="Log">Of the category <see cref="EngineLog.EngineCategory"/>.</param>
internal sealed record NodeContext(DEngineOptions Options, EngineServices Services, ILogger Log)
{
    public uint NodeId => Options.Cluster.NodeId;

    public MonotonicClock Clock { get; } = new();

    public EngineMetrics Metrics { get; } = new(Options.Cluster.NodeId);

    public string DataDirectory => EngineStorage.DirectoryOf(Options);

    /// <summary>A message that names a <c>dengine</c> command also names the method, if the command line cannot reach this node.</summary>
    public string Advise(string message) => Services.HttpConnections is null ? CommandAdvice.AddTo(message) : message;
}
