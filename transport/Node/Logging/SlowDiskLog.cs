using DEngine.Network;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>
/// Reports that the node's disk is slow, both in the log and as an addition to the reason why the node is not ready. A slow disk alone does not make the node
/// unready. Thread-safe.
/// </summary>
internal sealed partial class SlowDiskLog(ILogger log, uint node)
{
    private static readonly TimeSpan SlowFrom = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Throttle<uint> _lines = new(Interval);
    private volatile SlowSync? _last;

    public void OnSync(TimeSpan duration, TimeSpan now)
    {
        if (duration < SlowFrom) return;
        SlowSync sync = _last = new SlowSync(duration, now);
        if (_lines.IsDue(node, now, out int more)) Slow(log, node, sync.Text, more == 0 ? "" : $" ({more} similar messages suppressed)");
    }

    /// <summary>Describes the last slow fsync, starting with a space. Returns an empty string if no fsync has been slow recently.</summary>
    public string Describe(TimeSpan now) => _last is { } sync && now - sync.EndedAt < Interval ? $" {sync.Text}" : "";

    [LoggerMessage(270, LogLevel.Warning, "[Node {Node}] {Reason}{More}")]
    private static partial void Slow(ILogger logger, uint node, string reason, string more);

    private sealed record SlowSync(TimeSpan Duration, TimeSpan EndedAt)
    {
        public string Text => $"The disk of this node is slow: an fsync of the log took {(long)Duration.TotalMilliseconds} ms. "
            + "Writes and elections wait for fsync. Move the data directory to a faster or dedicated disk.";
    }
}
