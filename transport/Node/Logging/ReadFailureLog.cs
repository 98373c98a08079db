using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>The log messages about reads that the operating system fails.</summary>
internal static partial class ReadFailureLog
{
    [LoggerMessage(520, LogLevel.Error, "[Node {Node}] {Failure} Nothing was changed, and the node will retry. Check the disk and the file's permissions. "
        + "If the error persists for a page file (a data file of the store), the node repairs that file; "
        + "for any other file, replace the node (docs/operating/recovery.md)")]
    public static partial void InScrub(ILogger logger, uint node, string failure);

    [LoggerMessage(521, LogLevel.Error, "[Node {Node}] {Failure} A committed write needs a value in that file, so this node applies no entries until the read "
        + "succeeds or another member sends it the value. Check the disk and the file's permissions")]
    public static partial void InFetch(ILogger logger, uint node, string failure);

    [LoggerMessage(522, LogLevel.Error, "[Node {Node}] {Failure} A peer is waiting for a snapshot from this node, so leadership is transferred to another "
        + "node if the error persists. Check the disk and the file's permissions")]
    public static partial void InTransfer(ILogger logger, uint node, string failure);

    [LoggerMessage(526, LogLevel.Warning, "[Node {Node}] {Failure} The error persists, so the page (a data file of the store) is rewritten from memory. "
        + "No value is lost. Check the disk")]
    public static partial void Rewritten(ILogger logger, uint node, string failure);

    [LoggerMessage(527, LogLevel.Error,
        "[Node {Node}] This node is rejecting requests, because a committed write needs a value that remains unreadable on its disk. {Advice}")]
    public static partial void LoneNodeWaits(ILogger logger, uint node, string advice);
}
