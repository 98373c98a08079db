using DEngine.Core.Snapshots;

namespace DEngine.Core.Replication;

/// <summary>
/// Manages the single <see cref="StateOffer"/> of a leader whose own snapshot cannot be sent. An offer is a snapshot that the leader generates from
/// its live state while it sends it. It is created only for a follower that is responding, because it costs a scan of the whole state, and pins
/// memory and pages.
/// </summary>
/// <param name="requests">Returns the list to which the offer's jobs are added.</param>
internal sealed class OfferedState(Func<List<SnapshotRequest>> requests)
{
    private bool _isMeasured;
    private bool _isInUse;
    private bool _hasFailed;

    public StateOffer? Current { get; private set; }

    /// <summary>The offer that can be sent, or null if there is none or its first scan, which finds its length and checksum, is still running.</summary>
    public StateOffer? Ready => _isMeasured ? Current : null;

    /// <summary>
    /// The index that a new offer must reach, because in the last pass a responding follower needed one and none was new enough. It is 0 if no follower did.
    /// </summary>
    public long WantedIndex { get; private set; }

    /// <summary>
    /// The progress of the current offer: see <see cref="StateOffer.Steps"/>. After a failed first scan, the steps of the next scan do not count, because
    /// repeated failures would otherwise look like progress.
    /// </summary>
    public long Steps => _hasFailed ? 0 : Current?.Steps ?? 0;

    public void BeginPass() => (_isInUse, WantedIndex) = (false, 0);

    /// <summary>Records that a follower needs a state that reaches an index, or is being sent the current offer.</summary>
    public void OnNeeded(long index, bool isResponding)
    {
        if (Current?.Last.Index >= index) _isInUse = true;
        else if (isResponding) WantedIndex = Math.Max(Math.Max(WantedIndex, index), 1);
    }

    /// <summary>Closes the offer if no follower has needed it in this pass.</summary>
    public void EndPass()
    {
        if (!_isInUse) Close();
    }

    public void Begin(StateOffer offer)
    {
        (Current, _isMeasured) = (offer, false);
        requests().Add(new SnapshotRequest.ForStore(offer));
    }

    public void OnMeasured(StateOffer offer)
    {
        if (offer != Current) return;
        (_isMeasured, _hasFailed) = (true, offer.Id.IsNone);
        if (offer.Id.IsNone) Close();
    }

    public void Close()
    {
        if (Current is not { } offer) return;
        Current = null;
        requests().Add(new SnapshotRequest.ForStore(StoreJob.Of(offer.Close)));
    }
}
