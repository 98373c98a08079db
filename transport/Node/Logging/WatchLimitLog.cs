using DEngine.Engine.Texts;
using DEngine.Network;
using DEngine.Store;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Warns that a node has reached its watch limit, and names the caller that has the most watches. Thread-safe.</summary>
internal sealed partial class WatchLimitLog(ILogger logger, uint node)
{
    private readonly Throttle<bool> _lines = new(TimeSpan.FromMinutes(1));

    public bool IsDue(TimeSpan now) => _lines.IsDue(true, now, out _);

    public void Write(IReadOnlyCollection<OpenWatch> watches)
    {
        if (watches.GroupBy(static watch => watch.Owner).MaxBy(static share => share.Count()) is not { } largest) return;
        string origin = largest.CountBy(static watch => watch.Origin).MaxBy(static address => address.Value).Key;
        LogFull(logger, node, watches.Count, largest.Count(), largest.Key.User is { } user
            ? $"the user {PlainText.OneLine(user)}, mostly at {origin},"
            : origin);
    }

    [LoggerMessage(523, LogLevel.Warning, "[Node {Node}] The watch limit is reached: all {Count} watches are in use, and {Origin} has {Most} of them. "
        + "Existing watches may be canceled, and new ones rejected. Check that client for a watch leak, or increase raft.watch.max_watcher_count")]
    private static partial void LogFull(ILogger logger, uint node, int count, int most, string origin);
}
