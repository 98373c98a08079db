using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>Items that are sent from the store.</summary>
/// <param name="List">The list, positioned before the first item.</param>
/// <param name="Count">The number of items.</param>
internal sealed record StoredPage(StoredList List, int Count)
{
    /// <returns>The page to stream, or null if its entries are already loaded.</returns>
    public static StoredPage? Of(ResponseScope scope, UnreadPage? unread) =>
        unread is null ? null : new(RangeList.Of(scope, unread.Query, CancellationToken.None), unread.Count);

    /// <summary>Reads all entries, for a front end that sends them as one frame. They point into the store's slabs, and are the same on each call.</summary>
    public List<KeyValueEntry> ReadAll()
    {
        List<KeyEvent> items = new(Count);
        _ = List.Peek(static _ => 0, Count, long.MaxValue, items);
        return items.ConvertAll(static item => item.Entry);
    }
}
