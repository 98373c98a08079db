namespace DEngine.Storage.Wal;

/// <summary>
/// Tracks the segments that may only be removed from a log together. A gap is a part of a segment that can no longer be read. It is later either filled
/// with entries from a peer, or abandoned. The segments from the gap up to the one that records that outcome can be interpreted only together: without the
/// gap, nothing shows whether the entries in between are missing or were given up. Both replay and writing update this class.
/// </summary>
internal sealed class FilledGaps
{
    private readonly List<(long From, long Through)> _filled = [];
    private long _open;

    /// <summary>Records that a part of this segment can no longer be read, and that peers may fill the gap.</summary>
    public void Open(long sequence) => _open = _open == 0 ? sequence : Math.Min(_open, sequence);

    /// <summary>Records that lost entries are restored by records in this segment.</summary>
    public void Fill(long sequence)
    {
        if (_open == 0) return;
        _filled.RemoveAll(filled => filled.From == _open);
        _filled.Add((_open, sequence));
    }

    /// <summary>Records that the recovery has ended with a record in this segment, so that the log is complete again.</summary>
    public void EndRecovery(long sequence)
    {
        Fill(sequence);
        Close();
    }

    /// <summary>
    /// Records that a leader's entries in this segment, or before it, have replaced the entries after the gap. A recovery may last longer than the disk has
    /// space for its log, so later segments do not wait for its end (D7).
    /// </summary>
    public void GiveUp(long sequence) => EndRecovery(sequence);

    /// <summary>Records that the open gap will not be filled any further.</summary>
    public void Close() => _open = 0;

    /// <summary>Returns the first segment to keep, given the first segment that is needed.</summary>
    public long FirstToKeep(long firstNeeded)
    {
        long first = _open == 0 ? firstNeeded : Math.Min(firstNeeded, _open);
        for (int i = _filled.Count - 1; i >= 0; i--)
        {
            if (_filled[i].From < first && first <= _filled[i].Through) first = _filled[i].From;
        }

        return first;
    }

    /// <summary>Returns the last segment that must be removed together with the given one.</summary>
    public long LastToRemove(long sequence)
    {
        long last = sequence;
        foreach ((long from, long through) in _filled)
        {
            if (from <= last && last < through) last = through;
        }

        return last;
    }

    /// <summary>Records that the segments before the given one have been removed.</summary>
    public void Drop(long firstNeeded)
    {
        _filled.RemoveAll(filled => filled.Through < firstNeeded);
        if (_open < firstNeeded) _open = 0;
    }
}
