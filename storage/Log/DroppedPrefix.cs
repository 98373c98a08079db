namespace DEngine.Storage.Wal;

/// <summary>
/// Up to where a log rests on a snapshot instead of entries of its own. The one place that says what drops, cuts and entries mean for that, for every log and
/// for replay.
/// </summary>
/// <param name="Before">Entries before this index have been given up for a snapshot, and none of them has been given again; 0: there are none.</param>
internal record struct DroppedPrefix(long Before)
{
    /// <summary>A snapshot covers every entry before <paramref name="index"/>.</summary>
    public void Drop(long index) => Before = Math.Max(Before, index);

    /// <summary>A suffix has been cut.</summary>
    /// <param name="restartsBehind">The last index of the snapshot that takes the place of the whole log; 0: none does.</param>
    public void Cut(long restartsBehind)
    {
        if (restartsBehind > 0) Before = restartsBehind + 1;
    }

    /// <summary>An entry follows the one before it, or takes the place of an earlier one.</summary>
    public void Append(long index) => Before = Math.Min(Before, index);

    /// <summary>The log begins anew with this entry.</summary>
    public void Restart(long index) => Before = index;
}
