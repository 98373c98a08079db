namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// How many keys follow the pages that were counted last, so that a list in pages counts its range once. Any thread: a slot is replaced whole, and a lost
/// one only has a page count again.
/// </summary>
internal sealed class RecentCounts
{
    private readonly Rest?[] _rests = new Rest?[64];
    private int _next;

    /// <returns>Null: it is not known.</returns>
    public long? Find(in KeyRange keys, long revision)
    {
        foreach (Rest? rest in _rests)
        {
            if (rest?.Revision == revision && rest.Keys.Start.Span.SequenceEqual(keys.Start.Span) && rest.Keys.End.Span.SequenceEqual(keys.End.Span)) return rest.Count;
        }

        return null;
    }

    /// <param name="keys">An interval, which is copied.</param>
    /// <param name="revision">Of the state.</param>
    /// <param name="count">Of its keys.</param>
    public void Keep(in KeyRange keys, long revision, long count) => _rests[_next = (_next + 1) % _rests.Length] = new Rest(keys.Copy(), revision, count);

    private sealed record Rest(KeyRange Keys, long Revision, long Count);
}
