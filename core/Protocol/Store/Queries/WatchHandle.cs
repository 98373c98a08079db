using DEngine.Protocol.Identity;

namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Lets a reader query its running watch. The handle is part of the watch's options, so it passes through an application's decorator of the client. A
/// third-party client ignores it, in which case a progress request has no effect, and the lineage never appears to change.
/// </summary>
internal sealed class WatchHandle
{
    private Func<HistoryId>? _presentHistory;
    private HistoryId _firstHistory;

    /// <summary>
    /// A thread-safe callback that makes the watch deliver a batch soon, with events if it has any, and otherwise with progress. It is set by whatever
    /// currently serves the watch.
    /// </summary>
    public Action? RequestProgress { get; set; }

    /// <summary>
    /// Whether the client is using the lineage in which the watch began. Also false while the client is not connected to a node, and so cannot tell.
    /// </summary>
    public bool IsInCurrentLineage => _presentHistory is null || IsFirst(_presentHistory());

    /// <summary>Whether the client now sees a different lineage from the one in which the watch began.</summary>
    public bool HasHistoryChanged => _presentHistory?.Invoke() is { IsNone: false } present && !IsFirst(present);

    /// <summary>Records the lineage in which the watch begins. The client calls it before the watch's first batch. Only the first call has an effect.</summary>
    /// <param name="first">The lineage that the client last used.</param>
    /// <param name="present">Returns the lineage of the client's current node, or None while the client has no node.</param>
    public void OnBegin(HistoryId first, Func<HistoryId> present)
    {
        if (_presentHistory is null) (_firstHistory, _presentHistory) = (first, present);
    }

    private bool IsFirst(HistoryId history) => (history.Root, history.Branch) == (_firstHistory.Root, _firstHistory.Branch);
}
