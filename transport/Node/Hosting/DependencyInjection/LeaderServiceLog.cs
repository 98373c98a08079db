using Microsoft.Extensions.Logging;

namespace DEngine.DependencyInjection;

/// <summary>The log lines about a leader's service.</summary>
internal static partial class LeaderServiceLog
{
    [LoggerMessage(263, LogLevel.Error,
        "[Node {Node}] The leader service {Service} has not ended {Seconds} s after its token was cancelled. Another node may start it now, and this node is unhealthy "
        + "until it ends. Restart this process; then pass the token to all that the service waits for, or raise LeaderServiceOptions.StopTimeout")]
    public static partial void Hangs(ILogger logger, uint node, string service, double seconds);

    [LoggerMessage(264, LogLevel.Warning,
        "[Node {Node}] The leader service {Service} cannot start, because its last run has not ended. This node hands leadership over if another can take it")]
    public static partial void GivesAway(ILogger logger, uint node, string service);

    [LoggerMessage(265, LogLevel.Information, "[Node {Node}] The leader service {Service} has ended at last, and can run here again")]
    public static partial void EndedLate(ILogger logger, uint node, string service);
}
