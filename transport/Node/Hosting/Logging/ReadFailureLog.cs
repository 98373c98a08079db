using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log's lines for reads that the system refuses.</summary>
internal static partial class ReadFailureLog
{
    [LoggerMessage(520, LogLevel.Error, "[Node {Node}] {Failure} Nothing was changed, and the next scrub tries again. Check the disk and the file's permissions; "
        + "if the error stays, replace the node (docs/operating/recovery.md)")]
    public static partial void InScrub(ILogger logger, uint node, string failure);

    [LoggerMessage(521, LogLevel.Error, "[Node {Node}] {Failure} A committed write needs a value in it, so this node applies nothing until the read succeeds. "
        + "Check the disk and the file's permissions; if the error stays, replace the node (docs/operating/recovery.md)")]
    public static partial void InFetch(ILogger logger, uint node, string failure);

    [LoggerMessage(522, LogLevel.Error, "[Node {Node}] {Failure} A peer waits for this node's state, so another node is asked to lead if the error stays. "
        + "Check the disk and the file's permissions")]
    public static partial void InTransfer(ILogger logger, uint node, string failure);
}
