using DEngine.Core.Members;
using DEngine.Network;
using DEngine.Protocol.Primitives;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log lines about programs that are too old for their cluster. Loop thread.</summary>
internal sealed partial class LevelLog(NodeId self, ILoggerFactory loggers)
{
    private readonly ILogger _engine = loggers.CreateLogger(EngineLog.EngineCategory);
    private readonly MonotonicClock _clock = new();
    private readonly Throttle<NodeId> _outdated = new(TimeSpan.FromMinutes(1));

    public void OnOutdated(OutdatedProgram program)
    {
        if (_outdated.IsDue(program.Node, _clock.Now, out _)) Outdated(_engine, self.Value, program.Node.Value, program.Known.ToString(), program.Needed.ToString());
    }

    [LoggerMessage(200, LogLevel.Error, "[Node {Node}] Node {Peer} takes no entries and does not count: its program reads up to feature level {Known}, and the cluster "
        + "is at {Needed}. Install DEngine {Needed} or later on it, and start it again")]
    private static partial void Outdated(ILogger logger, uint node, uint peer, string known, string needed);
}
