namespace DEngine.Core.Witnesses;

/// <summary>
/// Decides how far a leader sends to its witnesses (W2). A witness refuses its vote to a shorter log, and cannot give what is missing. So it gets only what
/// is committed while the servers are a quorum by themselves: any one node may then fail. When they fall a heartbeat behind, it gets what one server holds.
/// </summary>
internal sealed class WitnessFeed
{
    /// <summary>So many heartbeats make a reliance worth telling; a slow sync is not.</summary>
    private const int BeatsReported = 10;

    private long _heldAtLastBeat;
    private int _beatsNeeded;

    /// <summary>Entries have been committed with the witnesses for some time.</summary>
    public bool IsReliedOn => _beatsNeeded >= BeatsReported;

    public void BeginTerm(long firstIndex) => (_heldAtLastBeat, _beatsNeeded) = (firstIndex, 0);

    /// <param name="heldByOne">Highest index that any server holds durably.</param>
    /// <param name="heldByQuorum">Highest index that a quorum of servers alone does.</param>
    public void OnHeartbeat(long heldByOne, long heldByQuorum)
    {
        _beatsNeeded = heldByQuorum < _heldAtLastBeat ? Math.Min(_beatsNeeded + 1, BeatsReported) : 0;
        _heldAtLastBeat = heldByOne;
    }

    /// <summary>The last index that a witness may be sent.</summary>
    public long Limit(long commitIndex, long heldByOne) => _beatsNeeded > 0 ? Math.Max(commitIndex, heldByOne) : commitIndex;
}
