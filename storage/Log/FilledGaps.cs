namespace DEngine.Storage.Wal;

/// <summary>
/// Which segments leave a log only together: one with a gap, and those up to the one with what has filled it, or at which it was given up. Both are read in
/// the light of the gap; without it nothing tells whether what is between the two is missing or was given up. Driven by replay and by writing alike.
/// </summary>
internal sealed class FilledGaps
{
    private readonly List<(long From, long Through)> _filled = [];
    private long _open;

    /// <summary>Something in this segment cannot be read any more, and peers may fill the gap.</summary>
    public void Open(long sequence) => _open = _open == 0 ? sequence : Math.Min(_open, sequence);

    /// <summary>Entries that were lost are put back by records in this segment.</summary>
    public void Fill(long sequence)
    {
        if (_open == 0) return;
        _filled.RemoveAll(filled => filled.From == _open);
        _filled.Add((_open, sequence));
    }

    /// <summary>The recovery has ended with a record in this segment: the log lacks nothing any more.</summary>
    public void EndRecovery(long sequence)
    {
        Fill(sequence);
        Close();
    }

    /// <summary>
    /// A leader's entries in this segment, or before it, have taken the place of what was behind the gap. A recovery may last longer than the disk has
    /// room for its log, so later segments do not wait for its end (D7).
    /// </summary>
    public void GiveUp(long sequence) => EndRecovery(sequence);

    /// <summary>No fill follows.</summary>
    public void Close() => _open = 0;

    /// <summary>The first segment to be kept, when only those before one are not needed.</summary>
    public long FirstToKeep(long firstNeeded)
    {
        long first = _open == 0 ? firstNeeded : Math.Min(firstNeeded, _open);
        for (int i = _filled.Count - 1; i >= 0; i--)
        {
            if (_filled[i].From < first && first <= _filled[i].Through) first = _filled[i].From;
        }

        return first;
    }

    /// <summary>The last segment that has to leave for this one to leave.</summary>
    public long LastToLeave(long sequence)
    {
        long last = sequence;
        foreach ((long from, long through) in _filled)
        {
            if (from <= last && last < through) last = through;
        }

        return last;
    }

    /// <summary>Segments before this one are gone.</summary>
    public void Drop(long firstNeeded)
    {
        _filled.RemoveAll(filled => filled.Through < firstNeeded);
        if (_open < firstNeeded) _open = 0;
    }
}
