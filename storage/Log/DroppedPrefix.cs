namespace DEngine.Storage.Wal;

/// <summary>
/// Tracks the prefix of a log that is covered by a snapshot instead of the log's own entries. It is the single definition of how drops, truncations and appends
/// affect that prefix, for every kind of log and for replay.
/// </summary>
/// <param name="Before">
/// The entries before this index have been dropped in favor of a snapshot, and none of them has been appended again. It is 0 if there are none.
/// </param>
internal record struct DroppedPrefix(long Before)
{
    /// <summary>Records that a snapshot covers every entry before <paramref name="index"/>.</summary>
    public void Drop(long index) => Before = Math.Max(Before, index);

    /// <summary>Records that a suffix has been truncated.</summary>
    /// <param name="restartsAfter">The last index of the snapshot that replaces the entire log, or 0 if there is none.</param>
    public void Cut(long restartsAfter)
    {
        if (restartsAfter > 0) Before = restartsAfter + 1;
    }

    /// <summary>Records an entry that follows the previous one, or replaces an earlier one.</summary>
    public void Append(long index) => Before = Math.Min(Before, index);

    /// <summary>Records that the log starts again with this entry.</summary>
    public void Restart(long index) => Before = index;
}
