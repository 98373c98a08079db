using DEngine.Core.Members;
using DEngine.Network;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log messages about feature levels. Use it only on the event loop.</summary>
internal sealed partial class LevelLog(NodeId self, ILoggerFactory loggers)
{
    private readonly ILogger _engine = loggers.CreateLogger(EngineLog.EngineCategory);
    private readonly MonotonicClock _clock = new();
    private readonly Throttle<NodeId> _outdated = new(TimeSpan.FromMinutes(1));

    /// <summary>Logs, after an upgrade, which members keep the cluster below the newest feature level that another member supports. Thread-safe.</summary>
    public static void NameOlderMembers(ILogger logger, uint self, UpgradeOutcome outcome)
    {
        foreach (uint older in outcome.HeldBackBy) HoldsBack(logger, self, outcome.Level, older, outcome.Newest);
    }

    public void OnOutdated(OutdatedProgram program)
    {
        if (_outdated.IsDue(program.Node, _clock.Now, out _)) Outdated(_engine, self.Value, program.Node.Value, program.Known, program.Needed);
    }

    public void OnRaised(OldLevelRaised raised) => Raised(_engine, self.Value, raised.From, FeatureLevel.OldestServed, raised.LastOldIndex);

    [LoggerMessage(202, LogLevel.Warning, "[Node {Node}] Raising the cluster's feature level (its data format version) from {From} to {Level}. "
        + "Releases before {Level} can no longer use its data directories, and can restore at most revision {Revision}")]
    private static partial void Raised(ILogger logger, uint node, FeatureLevel from, FeatureLevel level, long revision);

    [LoggerMessage(200, LogLevel.Error, "[Node {Node}] Node {Peer} runs an outdated release, so it receives no entries and does not count toward a quorum: "
        + "it supports feature levels up to {Known}, and the cluster is at {Needed}. A feature level is a data format version. "
        + "Install DEngine {Needed} or later on that node, and restart it")]
    private static partial void Outdated(ILogger logger, uint node, uint peer, FeatureLevel known, FeatureLevel needed);

    [LoggerMessage(201, LogLevel.Warning, "[Node {Node}] The cluster stays at feature level {Level}: node {Peer} runs a release that does not support "
        + "{Newest}. Install DEngine {Newest} or later on that node, restart it, and retry the upgrade of the cluster's data format (`dengine upgrade`)")]
    private static partial void HoldsBack(ILogger logger, uint node, FeatureLevel level, uint peer, FeatureLevel newest);
}
