using DEngine.Protocol.Identity;

namespace DEngine.Protocol.KeyValue;

/// <summary>
/// Lets a reader put questions to its running watch. It travels in the watch's options, so it passes through an application's decorator of the client. A client
/// that DEngine has not written ignores it: then a request has no effect, and the history never changes.
/// </summary>
internal sealed class WatchHandle
{
    private Func<HistoryId>? _presentHistory;
    private HistoryId _firstHistory;

    /// <summary>
    /// Makes the watch deliver a batch soon: events if it has any, or else progress. It gives false if the node does not know the request. Set by whatever serves
    /// the watch at the moment. Any thread.
    /// </summary>
    public Func<bool>? RequestProgress { get; set; }

    /// <summary>Whether the client works with the history in which the watch began. False also while the client has no node, and so cannot tell.</summary>
    public bool IsOfPresentHistory => _presentHistory is null || IsFirst(_presentHistory());

    /// <summary>Whether the client has met another history since the watch began.</summary>
    public bool HasHistoryChanged => _presentHistory?.Invoke() is { IsNone: false } present && !IsFirst(present);

    /// <summary>The client calls this before the watch's first batch. The first call counts.</summary>
    /// <param name="first">The history that the client last worked with.</param>
    /// <param name="present">Gives the history of the client's node; none while it has no node.</param>
    public void OnBegin(HistoryId first, Func<HistoryId> present)
    {
        if (_presentHistory is null) (_firstHistory, _presentHistory) = (first, present);
    }

    private bool IsFirst(HistoryId history) => (history.Root, history.Branch) == (_firstHistory.Root, _firstHistory.Branch);
}
