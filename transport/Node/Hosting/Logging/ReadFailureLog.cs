using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log's lines for reads that the system refuses.</summary>
internal static partial class ReadFailureLog
{
    [LoggerMessage(520, LogLevel.Error, "[Node {Node}] {Failure} Nothing was changed, and the node tries again. Check the disk and the file's permissions. "
        + "If the error stays, the node repairs a page; for any other file, replace the node (docs/operating/recovery.md)")]
    public static partial void InScrub(ILogger logger, uint node, string failure);

    [LoggerMessage(521, LogLevel.Error, "[Node {Node}] {Failure} A committed write needs a value in it, so this node applies nothing until the read succeeds "
        + "or another member gives it the value. Check the disk and the file's permissions")]
    public static partial void InFetch(ILogger logger, uint node, string failure);

    [LoggerMessage(522, LogLevel.Error, "[Node {Node}] {Failure} A peer waits for this node's state, so another node is asked to lead if the error stays. "
        + "Check the disk and the file's permissions")]
    public static partial void InTransfer(ILogger logger, uint node, string failure);

    [LoggerMessage(526, LogLevel.Warning, "[Node {Node}] {Failure} The error stays. No value is lost, and the page is written again from memory. Look after the disk")]
    public static partial void Rewritten(ILogger logger, uint node, string failure);

    [LoggerMessage(527, LogLevel.Error, "[Node {Node}] A committed write needs a value that stays unreadable, so this node refuses requests. {Advice}")]
    public static partial void LoneNodeWaits(ILogger logger, uint node, string advice);
}
