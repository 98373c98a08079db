using DEngine.Core.Snapshots;

namespace DEngine.Core.Replication;

/// <summary>
/// The one <see cref="StateOffer"/> of a leader whose own snapshot cannot be sent. It is made only for a peer that answers, because it costs a pass over the
/// whole state, and it pins memory and pages.
/// </summary>
/// <param name="requests">Where the work on it is left.</param>
internal sealed class OfferedState(Func<List<SnapshotRequest>> requests)
{
    private bool _isMeasured;
    private bool _isInUse;
    private bool _hasFailed;

    public StateOffer? Current { get; private set; }

    /// <summary>Null: none, or its first pass is under way.</summary>
    public StateOffer? Ready => _isMeasured ? Current : null;

    /// <summary>A peer that answers needs a state that reaches this index, and there is none; 0: no peer does. Of the last pass.</summary>
    public long WantedIndex { get; private set; }

    /// <summary>See <see cref="StateOffer.Steps"/>. After a first pass that has failed the next one does not count, or failing again and again would be progress.</summary>
    public long Steps => _hasFailed ? 0 : Current?.Steps ?? 0;

    public void BeginPass() => (_isInUse, WantedIndex) = (false, 0);

    /// <summary>A peer needs a state that reaches an index, or is being sent this one.</summary>
    public void OnNeeded(long index, bool isAnswering)
    {
        if (Current?.Last.Index >= index) _isInUse = true;
        else if (isAnswering) WantedIndex = Math.Max(Math.Max(WantedIndex, index), 1);
    }

    /// <summary>Closes an offer that no peer has needed in this pass.</summary>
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
