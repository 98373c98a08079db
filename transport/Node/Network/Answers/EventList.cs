using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>The events of one revision that a watch has left unread. An item's position counts the changes of the revision up to it.</summary>
internal sealed class EventList(AnswerScope scope, long revision, UnreadEvents events) : StoredList(scope, revision)
{
    private readonly WatchCursor _filter = new(events.Watch);

    protected override bool NeedsTrees => false;

    /// <summary>Other watches want the same values.</summary>
    protected override bool FillsCache => true;

    /// <summary>The batch with its events, for a face that sends it as one frame.</summary>
    /// <exception cref="RevisionCompactedException">They are gone.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public static WatchBatch Fill(StoreService service, AnswerRoom room, WatchBatch batch)
    {
        if (batch.Unread is not { } unread) return batch;
        List<KeyEvent> read = new(unread.Count);
        using AnswerScope scope = new(service, room);
        _ = new EventList(scope, batch.Revision, unread).Peek(static _ => 0, unread.Count, long.MaxValue, read);
        return batch with { Events = read, Unread = null };
    }

    protected override IEnumerable<Item> Items(PublishedRoot root) => Matching(root.Changes).Take((int)(events.Count - PassedCount));

    private IEnumerable<Item> Matching(ChangeList changes)
    {
        int first = changes.PositionOf(Revision);
        for (int offset = Math.Max(events.Offset, PassedPosition); first + offset < changes.Count && changes[first + offset].Revision == Revision; offset++)
        {
            Row record = changes[first + offset].Record;
            if (_filter.Matches(record)) yield return new Item(record, events.Watch.Options.WithPrevious ? record.ReplacedAddress : 0, offset + 1);
        }
    }
}
