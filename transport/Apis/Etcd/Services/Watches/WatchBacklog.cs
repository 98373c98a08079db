namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Tells whether a watch is behind. Many programs read only the first event of a response, which works with etcd while their watch keeps up. Revisions that
/// share a commit are read together even by an idle watch, so only a long line of waiting revisions counts as a backlog. The watch's task only.
/// </summary>
internal sealed class WatchBacklog
{
    /// <summary>etcd buffers so many responses before it takes a watch for slow.</summary>
    private const int WaitingMax = 128;

    /// <summary>The store's revision when the count began. All the watch's revisions up to this one were waiting at that moment.</summary>
    private long _countedThrough;
    private int _waiting;

    /// <summary>More than <see cref="WaitingMax"/> of the watch's revisions have waited at one moment, and the watch has not caught up since.</summary>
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
