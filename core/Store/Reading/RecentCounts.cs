namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Caches how many keys follow the most recently counted pages, so that a paginated list counts its range only once. Thread-safe: a slot is replaced
/// atomically, and a lost update only makes a page count its range again.
/// </summary>
internal sealed class RecentCounts
{
    private readonly Rest?[] _counts = new Rest?[64];
    private int _next;

    /// <returns>The number of keys, or null if it is not cached.</returns>
    public long? Find(in KeyRange keys, long revision)
    {
        foreach (Rest? rest in _counts)
        {
            if (rest?.Revision == revision && rest.Keys.Start.Span.SequenceEqual(keys.Start.Span) && rest.Keys.End.Span.SequenceEqual(keys.End.Span))
                return rest.Count;
        }

        return null;
    }

    /// <param name="keys">The key range, which is copied.</param>
    /// <param name="revision">The revision of the state.</param>
    /// <param name="count">The number of keys in the range.</param>
    public void Keep(in KeyRange keys, long revision, long count) => _counts[_next = (_next + 1) % _counts.Length] = new Rest(keys.Copy(), revision, count);

    private sealed record Rest(KeyRange Keys, long Revision, long Count);
}
