namespace DEngine.Core.Replication;

/// <summary>
/// Decides when a leader replaces a stalled transfer by one of its present state. A peer that answers and takes no bytes has most likely no room for them, and
/// a newer state may fit. The peer need not say why it stalls, so this works with every release.
/// </summary>
internal sealed class StateRenewal
{
    /// <summary>A state has shrunk when it has lost one part in so many.</summary>
    private const int ShrunkShare = 8;

    private const int PatienceGrowthMax = 64;

    /// <summary>The store's size at about the time when the state for the peer was captured.</summary>
    private long _storeBytes;
    private long _stateBytes;
    private long _progress;
    private TimeSpan _stalledSince;

    /// <summary>When the peer last made progress, or had taken all that the leader had sent; null: never.</summary>
    private TimeSpan? _movedAt;
    private TimeSpan _renewedAt;
    private int _patienceGrowth = 1;

    /// <summary>The state for the peer has to reach this index; 0: any state will do.</summary>
    public long Index { get; private set; }

    /// <summary>Called in every pass in which the peer needs a state.</summary>
    /// <param name="transfer">Null: the state is still being made.</param>
    /// <param name="isAnswering">A silent peer does not stall. It goes on where it stopped when it is back.</param>
    /// <param name="storeBytes">The store's present size.</param>
    /// <param name="patience">So long the peer waits for a newer state. A leader that cannot make one, as on a full disk, then sends what it has.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Watch(SnapshotTransfer? transfer, bool isAnswering, long storeBytes, TimeSpan patience, TimeSpan now)
    {
        if (transfer is null && now - _renewedAt > patience) Index = 0;
        if (transfer is not { IsAsking: false }) _storeBytes = Math.Max(_storeBytes, storeBytes);
        if (!isAnswering || transfer is not { WaitsForPeer: true } || transfer.Progress > _progress) _stalledSince = now;
        if (transfer?.Progress > _progress || (isAnswering && transfer is { IsAsking: false, WaitsForPeer: false })) _movedAt = now;
        (_progress, _stateBytes) = (transfer?.Progress ?? 0, transfer?.Snapshot.Bytes ?? 0);
    }

    /// <summary>So long the transfer may stall before it is renewed.</summary>
    /// <param name="storeBytes">The store's present size.</param>
    /// <param name="patienceIfShrunk">Short, because the store's size shows that a renewal is worth its cost.</param>
    /// <param name="patience">
    /// For any other change, such as a small deletion or one in the application's state machines. It doubles each time, so that a peer that is only slow gets
    /// the time that it needs.
    /// </param>
    public TimeSpan StallMax(long storeBytes, TimeSpan patienceIfShrunk, TimeSpan patience) => HasShrunk(storeBytes) ? patienceIfShrunk : patience * _patienceGrowth;

    public bool HasStalledSince(TimeSpan instant) => _stalledSince < instant;

    /// <summary>A silent peer has neither moved nor stalled.</summary>
    public bool HasMovedSince(TimeSpan instant) => _movedAt >= instant;

    /// <summary>Asks for the leader's present state.</summary>
    public void Renew(long commitIndex, long storeBytes, TimeSpan now)
    {
        if (!HasShrunk(storeBytes)) _patienceGrowth = Math.Min(_patienceGrowth * 2, PatienceGrowthMax);
        (Index, _storeBytes, _renewedAt) = (commitIndex, storeBytes, now);
    }

    /// <summary>The peer needs no state.</summary>
    public void End() => (Index, _storeBytes, _patienceGrowth) = (0, 0, 1);

    /// <summary>The state may be mostly the application's, beside which a compaction of a small store is nothing.</summary>
    private bool HasShrunk(long storeBytes) => _storeBytes - storeBytes > Math.Max(_storeBytes, _stateBytes) / ShrunkShare;
}
