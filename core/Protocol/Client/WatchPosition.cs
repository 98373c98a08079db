using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Client;

/// <summary>How far a client's watch has come, so that it goes on at any node without a gap or a repeat. Pure.</summary>
/// <param name="asked">What the caller has asked for.</param>
internal sealed class WatchPosition(WatchRequest asked)
{
    private HistoryId _history;
    private long _deliveredRevision;

    /// <summary>What to ask a node for. Progress pins a watch "from now", and keeps an idle one ahead of compaction.</summary>
    public WatchRequest Next { get; private set; } = asked with { Options = asked.Options with { WithProgress = true } };

    /// <summary>A node has sent a batch.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>A node names its history. False: the watch has begun in another one, whose revisions mean nothing in this.</summary>
    public bool Admits(HistoryId history)
    {
        if (!_history.IsFormed) _history = history;
        return !history.IsFormed || (history.Root, history.Branch) == (_history.Root, _history.Branch);
    }

    /// <summary>Moves behind a batch. Progress from before the position, as from a node that lags, moves nothing.</summary>
    /// <returns>Whether the caller gets the batch.</returns>
    public bool Advance(WatchBatch batch)
    {
        HasBegun = true;
        if (batch.Revision >= Next.Options.FromRevision) Next = Next.Behind(batch);
        if (batch.Events.Count == 0 && (!asked.Options.WithProgress || batch.More || batch.Revision < _deliveredRevision)) return false;
        _deliveredRevision = batch.Revision;
        return true;
    }
}
