using DEngine.Runtime.EventLoop;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Warns that the store's quota or a memory budget is rejecting writes, at most once a minute. Not thread-safe.</summary>
/// <param name="logger">The engine's logger.</param>
/// <param name="node">This node's ID.</param>
/// <param name="startIndex">The last log index at startup. Rejections up to this index are only being replayed, and are not logged.</param>
internal sealed partial class QuotaLog(ILogger logger, uint node, long startIndex)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private long _loggedIndex = startIndex;
    private long _loggedRejections;
    private TimeSpan _silentUntil = TimeSpan.MinValue;

    public void Check(LoopCounters counters, TimeSpan now)
    {
        (long index, long rejections) = (counters[NodeNumber.StoreQuotaRejectionIndex], counters[NodeNumber.MemoryRejections]);
        (bool byQuota, bool byMemory) = (index > _loggedIndex, rejections > _loggedRejections);
        (_loggedIndex, _loggedRejections) = (Math.Max(index, _loggedIndex), rejections);
        if (!(byQuota || byMemory) || now < _silentUntil) return;
        _silentUntil = now + Pause;
        if (byQuota) Refuses(logger, node, counters[NodeNumber.StoreQuotaBytes], counters[NodeNumber.StoreLiveBytes]);
        if (!byMemory) return;
        (long fullNode, long dataBytes) = (counters[NodeNumber.MemoryFullNode], counters[NodeNumber.MemoryDataBytes]);
        long machineBytes = counters[NodeNumber.LargestMachineBytes];

        // A state takes at least twice as much memory as its JSON has bytes.
        if (2 * machineBytes > dataBytes) MachineHasMemory(logger, node, fullNode, machineBytes, dataBytes);
        else MemoryIsFull(logger, node, fullNode, dataBytes);
    }

    [LoggerMessage(362, LogLevel.Warning,
        "[Node {Node}] New data is rejected, because it would exceed the memory budget of node {FullNode}: one of the application's state machines is "
        + "{MachineBytes} bytes when serialized, and the store uses {DataBytes} bytes. Shrink that state machine "
        + "(the metric dengine_state_machine_bytes identifies it), or give that node more memory")]
    private static partial void MachineHasMemory(ILogger logger, uint node, long fullNode, long machineBytes, long dataBytes);

    [LoggerMessage(361, LogLevel.Warning,
        "[Node {Node}] New data is rejected, because it would exceed the memory budget of node {FullNode}: the store uses {DataBytes} bytes. "
        + "Delete keys, or give that node more memory (its container's limit, memory.max_bytes)")]
    private static partial void MemoryIsFull(ILogger logger, uint node, long fullNode, long dataBytes);

    [LoggerMessage(360, LogLevel.Warning,
        "[Node {Node}] The store rejected a write that would exceed store.max_bytes ({QuotaBytes}): its keys and values use {LiveBytes} bytes. "
        + "Delete keys, or increase that setting on every node")]
    private static partial void Refuses(ILogger logger, uint node, long quotaBytes, long liveBytes);
}
