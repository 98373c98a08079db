namespace DEngine.Core.Replication;

/// <summary>
/// A peer's way from the first bytes of a leader's snapshot file to the end of the log. A save would delete that file or drop the entries behind it, and the
/// peer would have to begin again. So the leader puts routine saves off while the peer makes progress.
/// </summary>
internal sealed class CatchUp
{
    private long _confirmed;
    private long _match;
    private long _transferProgress;

    /// <summary>When the peer last made progress; null: it is not catching up.</summary>
    private TimeSpan? _progressAt;

    /// <summary>The peer has the snapshot, and is getting the entries behind it.</summary>
    private bool _hasSnapshot;

    /// <summary>The wait for its first confirmation has begun, and it has not been away since.</summary>
    private bool _hasBegun;

    public bool IsUnderWay => _progressAt is not null;

    /// <summary>When the peer last took entries or got closer to any state, also to an offered one; null: it has not.</summary>
    public TimeSpan? AdvancedAt { get; private set; }

    /// <summary>Called in every pass of a leader, after it has sent to the peer.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="isAnswering">A peer that is away holds no save up.</param>
    /// <param name="commitIndex">The leader's. No save drops an entry beyond it.</param>
    /// <param name="patience">So long a peer may make no progress. A peer that restarts within it can go on where it stopped.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Watch(PeerProgress peer, bool isAnswering, long commitIndex, TimeSpan patience, TimeSpan now)
    {
        if (peer.Match > _match || peer.TransferProgress > _transferProgress) AdvancedAt = now;
        _transferProgress = peer.TransferProgress;
        long confirmed = peer.Transfer is { IsOfFile: true } transfer ? transfer.Progress : 0;

        // On a thin link the first confirmation may take longer than the next save. A later beginning does not count, or a peer that takes nothing would stop all saves.
        bool begins = !_hasBegun && isAnswering && peer.Transfer is { IsOfFile: true };
        _hasBegun = isAnswering && peer.State == ReplicationState.Snapshot && (_hasBegun || begins);
        if (begins || confirmed > _confirmed || (IsUnderWay && peer.Match > _match)) _progressAt = now;
        _hasSnapshot = peer.Transfer is null && IsUnderWay && (_hasSnapshot || peer.Match > _match);
        (_confirmed, _match) = (confirmed, peer.Match);
        bool hasAll = peer.State == ReplicationState.Replicate && peer.Next > commitIndex;
        if (hasAll || now - _progressAt > patience) _progressAt = null;
    }

    /// <summary>The peer needs a state. Returns whether it has just received one, and had not reached the end of the log yet.</summary>
    public bool OnStateNeeded()
    {
        (bool hadSnapshot, _hasSnapshot) = (_hasSnapshot && IsUnderWay, false);
        return hadSnapshot;
    }
}
