namespace DEngine.Core.Replication;

/// <summary>
/// What a leader owes a peer whose state is damaged (K6), or whose full disk keeps it from answering. The peer gets no entries meanwhile, though its log is
/// sound. So a transfer that does not get on, as to a full disk, is given up, and the peer gets entries for as long before the next attempt.
/// </summary>
internal sealed class OwedState
{
    private long _progress;
    private TimeSpan _progressAt;
    private TimeSpan _nextAt;

    /// <summary>The state has to reach this index, and the peer is told no higher commit index, so that it is not taken back (K3); 0: none is owed.</summary>
    public long Index { get; private set; }

    public void Begin(long commitIndex, TimeSpan now)
    {
        if (Index == 0 && now >= _nextAt) (Index, _progress, _progressAt) = (commitIndex, 0, now);
    }

    public void End() => Index = 0;

    /// <param name="progress">See <see cref="PeerProgress.TransferProgress"/>.</param>
    /// <param name="patience">Enough for a peer of release 0.3.0 to build the state, which reports nothing meanwhile.</param>
    /// <param name="now">The instant of the pass.</param>
    public bool HasStalled(long progress, TimeSpan patience, TimeSpan now)
    {
        if (progress > _progress) (_progress, _progressAt) = (progress, now);
        if (now - _progressAt <= patience) return false;
        _nextAt = now + patience;
        return true;
    }
}
