using DEngine.Runtime.EventLoop;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Warns that the store's quota refuses writes, at most once a minute. One thread at a time.</summary>
/// <param name="logger">The engine's.</param>
/// <param name="node">This node.</param>
/// <param name="startIndex">The end of the log at the start. Refusals up to there are only replayed.</param>
internal sealed partial class QuotaLog(ILogger logger, uint node, long startIndex)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private long _toldIndex = startIndex;
    private TimeSpan _silentUntil = TimeSpan.MinValue;

    public void Check(LoopCounters counters, TimeSpan now)
    {
        long refused = counters[NodeNumber.StoreQuotaRefusalIndex];
        if (refused <= _toldIndex) return;
        _toldIndex = refused;
        if (now < _silentUntil) return;
        _silentUntil = now + Pause;
        Refuses(logger, node, counters[NodeNumber.StoreQuotaBytes], counters[NodeNumber.StoreLiveBytes]);
    }

    [LoggerMessage(360, LogLevel.Warning,
        "[Node {Node}] The store has refused a write that would exceed store.max_bytes ({QuotaBytes}): its keys and values take {LiveBytes} bytes. "
        + "Delete keys, or raise that setting on every node")]
    private static partial void Refuses(ILogger logger, uint node, long quotaBytes, long liveBytes);
}
