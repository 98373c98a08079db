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
        RangeList list = RangeList.Of(service, query, room);
        long entryBytes = isScan ? 0 : RangeReader.EntryBytes;
        return new(list, list.Measure(item => entryBytes + item.Change.Entry.Key.Length + item.ValueBytes, query.Options.Limit, StoreLimits.PageBytesMax));
    }

    /// <summary>One entry that has been read. It is found again also if its revision is compacted, as long as history has that version.</summary>
    public static StoredPage Of(StoreService service, ReadOnlyMemory<byte> key, long revision) =>
        new(new RangeList(service, new RangeQuery(key, new RangeOptions { Revision = revision })), new ListPart(Count: 1, Bytes: 0, More: false, LastKey: null));
}
