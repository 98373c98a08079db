using Microsoft.Extensions.Logging;

namespace DEngine.DependencyInjection;

/// <summary>The log messages about leader services.</summary>
internal static partial class LeaderServiceLog
{
    [LoggerMessage(263, LogLevel.Error,
        "[Node {Node}] The leader service {Service} did not stop within {Seconds} s after its token was canceled. Another node may now start it, and this node "
        + "is unhealthy until it stops. Restart this process. Then pass the cancellation token to everything that the service awaits, or increase "
        + "LeaderServiceOptions.StopTimeout")]
    public static partial void Hangs(ILogger logger, uint node, string service, double seconds);

    [LoggerMessage(264, LogLevel.Warning,
        "[Node {Node}] The leader service {Service} cannot start, because its previous run has not stopped. This node transfers leadership if another node can "
        + "take over")]
    public static partial void GivesAway(ILogger logger, uint node, string service);

    [LoggerMessage(265, LogLevel.Information, "[Node {Node}] The leader service {Service} has now stopped, and can run on this node again")]
    public static partial void EndedLate(ILogger logger, uint node, string service);
}
