using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Makes storage threads wait for a free file descriptor. Logs when the first thread begins to wait, and when the last one continues.</summary>
internal sealed partial class DescriptorWait(ILogger log, uint node)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private int _waiting;

    public void WaitUntil(IOException rejection, Func<bool> tryAgain)
    {
        if (Interlocked.Increment(ref _waiting) == 1) Waits(log, node, rejection.Message);
        try
        {
            do Thread.Sleep(Pause);
            while (!tryAgain());
        }
        finally
        {
            if (Interlocked.Decrement(ref _waiting) == 0) GoesOn(log, node);
        }
    }

    [LoggerMessage(200, LogLevel.Warning,
        "[Node {Node}] Cannot open files: {Reason}. No data is lost, and the storage is waiting for a free file descriptor. Raise the limit on open files "
        + "(ulimit -n, LimitNOFILE)")]
    private static partial void Waits(ILogger logger, uint node, string reason);

    [LoggerMessage(201, LogLevel.Warning, "[Node {Node}] Files can be opened again")]
    private static partial void GoesOn(ILogger logger, uint node);
}
