namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Detects whether a watch is lagging. Many programs read only the first event of a response, which works with etcd as long as their watch keeps up. Even an
/// idle watch reads revisions that share a commit together, so only a long queue of waiting revisions counts as a backlog. Use it only from the watch's task.
/// </summary>
internal sealed class WatchBacklog
{
    /// <summary>The number of responses that etcd buffers before it considers a watch slow.</summary>
    private const int WaitingMax = 128;

    /// <summary>The store's revision when the count began. All the watch's revisions up to this one were waiting at that moment.</summary>
    private long _countedThrough;
    private int _waiting;

    /// <summary>
    /// Whether more than <see cref="WaitingMax"/> of the watch's revisions were waiting at the same time, and the watch has not caught up since.
    /// </summary>
    public bool IsBehind => _waiting > WaitingMax;

    /// <summary>Counts a revision of the watch that is about to be sent.</summary>
    public void OnSending(long revision, long storeRevision)
    {
        if (IsBehind) return;
        if (revision > _countedThrough) (_countedThrough, _waiting) = (storeRevision, 0);
        _waiting++;
    }

    public void OnCaughtUp() => _waiting = 0;
}
