using DEngine.Core.Elections;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Network;
using DEngine.Protocol.Primitives;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log lines about a leader that commits nothing, gives up leadership, or cannot finish a state transfer.</summary>
internal sealed partial class LeaderEventLog(NodeId self, ILoggerFactory loggers)
{
    private readonly ILogger _roles = loggers.CreateLogger(EngineLog.RolesCategory);
    private readonly MonotonicClock _clock = new();

    /// <summary>Throttles the messages about leadership transfers, because a failed transfer is retried repeatedly.</summary>
    private readonly Throttle<(LeaderTrouble, long Term)> _handOvers = new(TimeSpan.FromMinutes(1));
    private readonly Throttle<TransferRestarted> _restarts = new(TimeSpan.FromMinutes(1));
    private long _term;
    private volatile string? _whyStalled;

    /// <summary>The reason why this node commits nothing although it is the leader. It is null unless the node is such a leader. Thread-safe.</summary>
    public string? WhyStalled => _whyStalled;

    /// <summary>Handles an event of the node. Call it only on the event loop.</summary>
    public void OnEvent(NodeEvent happened)
    {
        switch (happened)
        {
            case RoleChange change:
                (_term, _whyStalled) = (change.Term, null);
                break;
            case CommitsStalled stalled:
                string lacking = string.Join(", ", stalled.Lacking.Select(node => node.Value));
                string reason = _whyStalled = $"This node is the leader but cannot commit: entry {stalled.Index} has not been acknowledged by node {lacking}. "
                    + "Check the disks of those nodes, and whether the network passes large packets (MTU, tunnels, proxies).";
                Stalled(_roles, self.Value, reason);
                break;
            case CommitsResumed:
                _whyStalled = null;
                Resumed(_roles, self.Value);
                break;
            case LeaderYields { Successor.IsNone: true, Trouble: var trouble }:
                StepsDown(_roles, self.Value, Describe(trouble));
                break;
            case LeaderYields { Successor: var successor, Trouble: var trouble } when _handOvers.IsDue((trouble, _term), _clock.Now, out _):
                HandsOver(_roles, self.Value, successor.Value, Describe(trouble));
                break;
            case MovingToPreferredLeader moving:
                MovesToPreferred(_roles, self.Value, moving.Target.Value);
                if (moving.IsFrequent) MovesOften(_roles, self.Value, moving.Target.Value);
                break;
            case PreferenceSuspended suspended:
                SuspendsPreference(_roles, self.Value, (long)suspended.Duration.TotalMinutes);
                break;
            case PreferredLeaderUnknown unknown:
                UnknownPreferred(_roles, self.Value, unknown.Node.Value);
                break;
            case OfferLacksSpace lack:
                NoSpaceForSnapshot(_roles, self.Value, (lack.NeededBytes >> 20) + 1, lack.FreeBytes >> 20);
                break;
            case TransferRestarted restarted when _restarts.IsDue(restarted, _clock.Now, out _):
                TransferRestarts(_roles, self.Value, restarted.Peer.Value, restarted.IsDiskShort
                    ? "this node is low on disk space, so it cannot keep the entries that follow that state. Free up space in its data directory"
                    : "clients wrote more during the transfer than the log can keep. If this happens again, increase max_bandwidth_mbps, "
                        + "increase max_log_bytes_before_snapshot and the node's memory, or pause the writers");
                break;
        }
    }

    private static string Describe(LeaderTrouble trouble) => trouble switch
    {
        LeaderTrouble.LogHangs => "its disk did not complete a write within election_timeout_max. Check the disk, or increase the election timeouts",
        LeaderTrouble.SnapshotHangs => "it has been unable to read the snapshot that another node needs for a long time. "
            + "Check the disk, unless this log reports a state machine call that has not returned",
        LeaderTrouble.StateDamaged => "a value in its pages is corrupted or unreadable. It requests such values from the other members. Check the disk",
        LeaderTrouble.DiskFull => "its disk is full, and other nodes have free space. Free up space in its data directory",
        LeaderTrouble.NoCommit => "the followers respond to its heartbeats but do not acknowledge its entries. It leaves the next election to them",
        _ => throw new InvariantViolationException($"unknown problem {trouble}"),
    };

    [LoggerMessage(212, LogLevel.Warning, "[Node {Node}] {Reason}")]
    private static partial void Stalled(ILogger logger, uint node, string reason);

    [LoggerMessage(213, LogLevel.Information, "[Node {Node}] Replication has resumed")]
    private static partial void Resumed(ILogger logger, uint node);

    [LoggerMessage(214, LogLevel.Warning, "[Node {Node}] Stepping down as leader: {Reason}")]
    private static partial void StepsDown(ILogger logger, uint node, string reason);

    [LoggerMessage(215, LogLevel.Warning, "[Node {Node}] Transferring leadership to node {Successor}: {Reason}")]
    private static partial void HandsOver(ILogger logger, uint node, uint successor, string reason);

    [LoggerMessage(216, LogLevel.Warning, "[Node {Node}] Restarting the state transfer to node {Peer}: {Reason}")]
    private static partial void TransferRestarts(ILogger logger, uint node, uint peer, string reason);

    [LoggerMessage(217, LogLevel.Warning, "[Node {Node}] The leader lacks disk space to prepare a snapshot for a node that is behind: it needs about "
        + "{NeededMiB} MiB free, and has {FreeMiB} MiB. Enlarge this node's volume, or delete data with commands that are declared with Shrinks(). "
        + "The transfer then starts automatically. Do not reset the other node, because an empty node needs the same snapshot")]
    private static partial void NoSpaceForSnapshot(ILogger logger, uint node, long neededMiB, long freeMiB);

    [LoggerMessage(990, LogLevel.Information, "[Node {Node}] Transferring leadership to node {Successor}, which is in cluster.preferred_leaders")]
    private static partial void MovesToPreferred(ILogger logger, uint node, uint successor);

    [LoggerMessage(991, LogLevel.Information, "[Node {Node}] Ignoring cluster.preferred_leaders for {Minutes} minutes, because leadership was transferred to "
        + "this node on request")]
    private static partial void SuspendsPreference(ILogger logger, uint node, long minutes);

    [LoggerMessage(992, LogLevel.Warning, "[Node {Node}] Node {Preferred} is in cluster.preferred_leaders, but cannot lead because it is not a member or is a "
        + "witness. Correct the setting, unless that node is about to join")]
    private static partial void UnknownPreferred(ILogger logger, uint node, uint preferred);

    [LoggerMessage(993, LogLevel.Warning, "[Node {Node}] Leadership keeps returning to this node, "
        + "so its transfers to a preferred leader are delayed more each time. "
        + "Check that node {Preferred} is stable, and that cluster.preferred_leaders is the same on every node")]
    private static partial void MovesOften(ILogger logger, uint node, uint preferred);
}
