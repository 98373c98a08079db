using DEngine.Core.Memory;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Nodes;

/// <summary>
/// Keeps the data that a store holds in addition to its state within the node's memory budget: dead rows, the results of gets, and what views retain. Nothing
/// here is replicated.
/// </summary>
/// <param name="store">The node's store.</param>
/// <param name="memory">Provides the memory budget, if there is one.</param>
internal sealed class StoreMemoryTrimmer(IStore store, MemoryBudgetCheck memory)
{
    /// <summary>Tidying may copy the table of slabs for a small gain, so it must not happen in every pass.</summary>
    private static readonly TimeSpan TrimInterval = TimeSpan.FromMilliseconds(100);

    private TimeSpan _nextTrimAt;

    public ViewBudget ViewBudget { get; } = new();

    /// <summary>Enforces the limits. Called at the end of a pass.</summary>
    /// <param name="isDiskFull">If true, views may retain nothing on disk, because a slow client must not prevent space from being freed.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(bool isDiskFull, TimeSpan now)
    {
        MemoryBudget? full = memory.Configured;
        if (full is not null) store.Engine.Keys.Recent.Limit(memory.Shrink(full.CacheBytes) / 2);
        if (full?.Heap is not null) (store as IPagedStore)?.LimitCache(memory.Shrink(full.CacheBytes));
        if (now >= _nextTrimAt)
        {
            _nextTrimAt = now + TrimInterval;
            store.Tidy();
        }

        long viewBytes = full is null ? ViewLimits.MemoryBytesDefault : memory.Shrink(full.ViewBytes);
        var limits = new ViewLimits(viewBytes, isDiskFull ? 0 : ViewLimits.DiskBytesDefault);
        ViewBudget.Enforce(store.Views, store.Newest, limits, now);
    }
}
