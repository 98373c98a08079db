using DEngine.Core.Elections;
using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Network;
using DEngine.Protocol.Primitives;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log lines about a leader that cannot do its work: it commits nothing, gives way, or cannot finish a transfer.</summary>
internal sealed partial class LeaderLog(NodeId self, ILoggerFactory loggers)
{
    private readonly ILogger _roles = loggers.CreateLogger(EngineLog.RolesCategory);
    private readonly MonotonicClock _clock = new();

    /// <summary>A hand-over that fails is tried again and again.</summary>
    private readonly Throttle<(LeaderTrouble, long Term)> _handOvers = new(TimeSpan.FromMinutes(1));
    private readonly Throttle<TransferRestarted> _restarts = new(TimeSpan.FromMinutes(1));
    private long _term;
    private volatile string? _whyStalled;

    /// <summary>Why this node leads and commits nothing; null: that is not so. Any thread.</summary>
    public string? WhyStalled => _whyStalled;

    /// <summary>Loop thread.</summary>
    public void OnEvent(NodeEvent happened)
    {
        switch (happened)
        {
            case RoleChange change:
                (_term, _whyStalled) = (change.Term, null);
                break;
            case CommitsStalled stalled:
                string lacking = string.Join(", ", stalled.Lacking.Select(node => node.Value));
                string reason = _whyStalled = $"This node leads and commits nothing: entry {stalled.Index} waits for node {lacking}. "
                    + "Check the disks there, and whether the links pass large packets (MTU, tunnels, proxies).";
                Stalled(_roles, self.Value, reason);
                break;
            case CommitsResumed:
                _whyStalled = null;
                Resumed(_roles, self.Value);
                break;
            case LeaderGivesWay { Successor.IsNone: true, Trouble: var trouble }:
                StepsDown(_roles, self.Value, Describe(trouble));
                break;
            case LeaderGivesWay { Successor: var successor, Trouble: var trouble } when _handOvers.IsDue((trouble, _term), _clock.Now, out _):
                HandsOver(_roles, self.Value, successor.Value, Describe(trouble));
                break;
            case TransferRestarted restarted when _restarts.IsDue(restarted, _clock.Now, out _):
                TransferRestarts(_roles, self.Value, restarted.Peer.Value, restarted.IsDiskShort
                    ? "this node's disk is short of room, so it cannot keep the entries that follow that state. Free some space in its data directory"
                    : "clients have written more during the transfer than the log may keep. If this repeats, raise max_bandwidth_mbps, or "
                        + "max_log_bytes_before_snapshot and the node's memory, or pause the writers");
                break;
        }
    }

    private static string Describe(LeaderTrouble trouble) => trouble switch
    {
        LeaderTrouble.LogHangs => "its disk has not finished a write within election_timeout_max. Check the disk, or raise the election timeouts",
        LeaderTrouble.SnapshotHangs => "it has long been unable to read the snapshot that another node needs. Check the disk, unless this log names a state machine's call that has not returned",
        LeaderTrouble.StateDamaged => "a value in its pages is damaged or cannot be read. It asks the other members for such a value. Check the disk",
        LeaderTrouble.DiskFull => "its disk is full, and the others have room. Make room in its data directory",
        LeaderTrouble.NoCommit => "the others answer its heartbeats and do not acknowledge its entries. It leaves the next election to them",
        _ => throw new InvariantViolationException($"unknown trouble {trouble}"),
    };

    [LoggerMessage(212, LogLevel.Warning, "[Node {Node}] {Reason}")]
    private static partial void Stalled(ILogger logger, uint node, string reason);

    [LoggerMessage(213, LogLevel.Information, "[Node {Node}] Replication moves again")]
    private static partial void Resumed(ILogger logger, uint node);

    [LoggerMessage(214, LogLevel.Warning, "[Node {Node}] Steps down: {Reason}")]
    private static partial void StepsDown(ILogger logger, uint node, string reason);

    [LoggerMessage(215, LogLevel.Warning, "[Node {Node}] Hands leadership to node {Successor}: {Reason}")]
    private static partial void HandsOver(ILogger logger, uint node, uint successor, string reason);

    [LoggerMessage(216, LogLevel.Warning, "[Node {Node}] The transfer of the state to node {Peer} begins again: {Reason}")]
    private static partial void TransferRestarts(ILogger logger, uint node, uint peer, string reason);
}
