using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Wire;

namespace DEngine.Store;

/// <summary>
/// Bounds what a watch that <see cref="KeyWatchOptions.LeavesLongUnread"/> has read and not yet delivered. It drops the rest before anything is awaited, so only a
/// running thread holds more. It never waits for room. The watch's own task.
/// </summary>
/// <param name="request">With its first revision.</param>
/// <param name="memory">Shared by all such watches.</param>
internal sealed class ReadAhead(WatchRequest request, ByteBudget memory)
{
    /// <summary>The objects of a batch, beside its weight.</summary>
    private const int BatchBytes = 512;

    /// <summary>Where the last batch has ended.</summary>
    private (long Revision, int Offset) _place = (request.Options.FromRevision, request.Offset);
    private long _held;

    /// <summary>Leaves the events of long batches in history, and removes the last batches if there is no room for all.</summary>
    /// <returns>The revisions that were removed, and have to be read again.</returns>
    public RevisionSpan Bound(List<WatchBatch> batches)
    {
        (long bytes, int keptCount) = (0, 0);
        (long Revision, int Offset) place = _place;
        for (int i = 0; i < batches.Count; i++)
        {
            WatchBatch batch = batches[i];
            if (batch.Events.Count == 0) continue;
            (int offset, int weight) = (batch.Revision == place.Revision ? place.Offset : 0, WatchWindow.WeightOf(batch));
            bool isLong = weight > ByteBudget.FreeBytes || batch.More || offset > 0;
            if (isLong) batches[i] = batch with { Events = [], Unread = new UnreadEvents(request, offset, batch.Events.Count, weight) };
            bytes += BatchBytes + (isLong ? 0 : weight);
            place = (batch.Revision, batch.Offset);
            if (keptCount == 0 || bytes <= ByteBudget.FreeBytes) keptCount = i + 1;
        }

        _place = place;
        if (memory.TryHold(ref _held, bytes) || keptCount == batches.Count) return default;
        RevisionSpan removed = new(batches[keptCount].Revision, batches[^1].Revision);
        batches.RemoveRange(keptCount, batches.Count - keptCount);
        batches.TrimExcess();
        _place = (removed.First, 0);
        return removed;
    }

    /// <summary>The batches have been delivered.</summary>
    public void Release() => memory.Release(ref _held);
}
