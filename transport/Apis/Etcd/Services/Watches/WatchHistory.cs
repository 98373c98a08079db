using DEngine.Network.Responses;
using DEngine.Protocol.Wire;

namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Groups the history of a watch that starts in the past into responses. Some programs assume that the first response is the whole history, which works with
/// etcd. Only revisions and counts are kept here, so the grouping does not depend on free memory, and a stalled client holds no events.
/// </summary>
/// <param name="end">The store's revision when the watch was created. Later revisions are live.</param>
internal sealed class WatchHistory(long end)
{
    /// <summary>The number of revisions that etcd puts into one response.</summary>
    private const int RevisionsMax = 1000;

    /// <summary>etcd has no such limit, but many gRPC clients reject a message above 4 MiB.</summary>
    private const int BytesMax = 1 << 20;

    private List<RevisionEvents> _revisions = [];
    private long _bytes;

    public long End => end;

    /// <summary>Returns whether the batch needs a new response. The batches of one revision always share a response.</summary>
    public bool IsFullBefore(WatchBatch batch) => _revisions is [.., var last] && last.Revision != batch.Revision
        && (_revisions.Count == RevisionsMax || _bytes + WatchWindow.WeightOf(batch) > BytesMax);

    public void Add(WatchBatch batch)
    {
        int count = batch.Unread?.Count ?? batch.Events.Count;
        _bytes += WatchWindow.WeightOf(batch);
        if (_revisions is [.., var last] && last.Revision == batch.Revision) _revisions[^1] = last with { Count = last.Count + count };
        else _revisions.Add(new RevisionEvents(batch.Revision, count));
    }

    /// <summary>Returns the revisions of the current response, and begins the next one.</summary>
    public List<RevisionEvents> Take()
    {
        List<RevisionEvents> taken = _revisions;
        (_revisions, _bytes) = ([], 0);
        return taken;
    }
}
