using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>The number of events that a watch has in one revision.</summary>
internal readonly record struct RevisionEvents(long Revision, int Count);

/// <summary>
/// The events of a watch that are read from the store's history while they are sent. An item's position is the number of changes in its revision, up
/// to and including that item.
/// </summary>
/// <param name="scope">Holds the view that the events are read from.</param>
/// <param name="watch">Selects the changes.</param>
/// <param name="revisions">One or more revisions, in ascending order.</param>
/// <param name="firstOffset">The number of changes to skip in the first revision.</param>
internal sealed class EventList(ResponseScope scope, WatchRequest watch, IReadOnlyList<RevisionEvents> revisions, int firstOffset = 0)
    : StoredList(scope, revisions[0].Revision)
{
    private readonly WatchCursor _filter = new(watch);

    public EventList(ResponseScope scope, long revision, UnreadEvents events)
        : this(scope, events.Watch, [new RevisionEvents(revision, events.Count)], events.Offset)
    {
    }

    protected override bool NeedsTrees => false;

    /// <summary>True, because other watches need the same values.</summary>
    protected override bool FillsCache => true;

    /// <summary>Returns the batch with its events loaded, for a front end that sends it as one frame.</summary>
    /// <exception cref="RevisionCompactedException">The events have been compacted.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public static WatchBatch LoadEvents(StoreService service, ResponseMemoryPool pool, WatchBatch batch)
    {
        if (batch.Unread is not { } unread) return batch;
        List<KeyEvent> read = new(unread.Count);
        using ResponseScope scope = new(service, pool);
        _ = new EventList(scope, batch.Revision, unread).Peek(static _ => 0, unread.Count, long.MaxValue, read);
        return batch with { Events = read, Unread = null };
    }

    protected override IEnumerable<Item> Items(PublishedRoot root)
    {
        long passed = PassedCount;
        foreach ((long revision, int count) in revisions)
        {
            if (passed < count)
            {
                int offset = passed > 0 ? PassedPosition : revision == Revision ? firstOffset : 0;
                foreach (Item item in Matching(root.Changes, revision, offset).Take((int)(count - passed))) yield return item;
            }

            passed = Math.Max(0, passed - count);
        }
    }

    private IEnumerable<Item> Matching(ChangeList changes, long revision, int offset)
    {
        for (int first = changes.PositionOf(revision); first + offset < changes.Count && changes[first + offset].Revision == revision; offset++)
        {
            Row record = changes[first + offset].Record;
            if (_filter.Matches(record)) yield return new Item(record, watch.Options.WithPrevious ? record.ReplacedAddress : 0, offset + 1);
        }
    }
}
