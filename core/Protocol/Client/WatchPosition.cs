using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Client;

/// <summary>Tracks the position of a client's watch, so that it can resume on any node without losing or duplicating an event. Does no I/O.</summary>
/// <param name="asked">The caller's original request.</param>
internal sealed class WatchPosition(WatchRequest asked)
{
    private HistoryId _history;
    private long _deliveredRevision;

    /// <summary>
    /// The request that starts or resumes the watch on a node. It always asks for progress notifications, which fix the start revision of a watch "from now",
    /// and keep an idle watch ahead of compaction.
    /// </summary>
    public WatchRequest Next { get; private set; } = asked with { Options = asked.Options with { WithProgress = true } };

    /// <summary>Whether any batch has been received.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>
    /// Checks the lineage that a node reports. Returns false if the watch began in a different lineage, whose revisions are meaningless in this one.
    /// </summary>
    public bool Admits(HistoryId history)
    {
        if (!_history.IsFormed) _history = history;
        return !history.IsFormed || (history.Root, history.Branch) == (_history.Root, _history.Branch);
    }

    /// <summary>Moves the position past a batch. A progress notification for an earlier revision, such as from a lagging node, does not move it.</summary>
    /// <returns>True if the batch should be delivered to the caller.</returns>
    public bool Advance(WatchBatch batch)
    {
        HasBegun = true;
        if (batch.Revision >= Next.Options.FromRevision) Next = Next.After(batch);
        if (batch.Events.Count == 0 && (!asked.Options.WithProgress || batch.More || batch.Revision < _deliveredRevision)) return false;
        _deliveredRevision = batch.Revision;
        return true;
    }
}
