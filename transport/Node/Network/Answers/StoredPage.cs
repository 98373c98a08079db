using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>A page that <see cref="RangeResult.IsUnread"/>. It ends where the store would have ended it.</summary>
/// <param name="List">Before its first entry.</param>
/// <param name="Part">Its entries.</param>
internal sealed record StoredPage(StoredList List, ListPart Part)
{
    /// <summary>The page of a range.</summary>
    /// <param name="service">Of the node that has answered the query.</param>
    /// <param name="query">Names its revision.</param>
    /// <param name="room">Of the face.</param>
    /// <param name="isScan">A <see cref="StoreQuery.Scan"/> counts only keys and values.</param>
    /// <exception cref="RevisionCompactedException">The revision is gone.</exception>
    public static StoredPage Of(StoreService service, RangeQuery query, AnswerRoom room, bool isScan = false)
    {
        RangeList list = RangeList.Of(service, query, room, CancellationToken.None);
        long entryBytes = isScan ? 0 : RangeReader.EntryBytes;
        return new(list, list.Measure(item => entryBytes + item.Change.Entry.Key.Length + item.ValueBytes, query.Options.Limit, StoreLimits.PageBytesMax));
    }

    /// <summary>One entry that has been read.</summary>
    /// <exception cref="RevisionCompactedException">That version is gone.</exception>
    public static StoredPage Of(StoreService service, ReadOnlyMemory<byte> key, long revision) =>
        Of(new RangeList(service, new RangeQuery(key, new RangeOptions { Revision = revision })) { IsOneVersion = true });

    /// <summary>All of a list.</summary>
    /// <exception cref="RevisionCompactedException">Its revision is gone.</exception>
    public static StoredPage Of(StoredList list) => new(list, list.Measure(static _ => 0));
}
