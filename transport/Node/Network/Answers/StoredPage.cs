using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>Items that are sent from the store.</summary>
/// <param name="List">Before the first of them.</param>
/// <param name="Count">How many.</param>
internal sealed record StoredPage(StoredList List, int Count)
{
    /// <returns>Null: the page has its entries.</returns>
    public static StoredPage? Of(AnswerScope scope, UnreadPage? unread) =>
        unread is null ? null : new(RangeList.Of(scope, unread.Query, CancellationToken.None), unread.Count);

    /// <summary>All entries at once, for a face that sends them as one frame. They point into the store's slabs, and are the same at each call.</summary>
    public List<KeyValueEntry> ReadAll()
    {
        List<KeyEvent> items = new(Count);
        _ = List.Peek(static _ => 0, Count, long.MaxValue, items);
        return items.ConvertAll(static item => item.Entry);
    }
}
