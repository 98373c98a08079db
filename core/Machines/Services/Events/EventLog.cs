using System.Collections.Immutable;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The progress of one event handler, as recorded in the log.</summary>
/// <param name="Id">Names the handler and its type of event.</param>
/// <param name="Handled">The handler needs no event with this number or a lower one.</param>
/// <param name="Pending">The number of later events of the handler's type.</param>
internal sealed record HandlerPosition(HandlerId Id, long Handled, long Pending)
{
    public bool Needs(StoredEvent stored) => stored.Position.Number > Handled && stored.Name == Id.Event;
}

/// <summary>
/// The stored events of one state machine, and the positions of its handlers. Beyond a size limit, the oldest events are dropped, but never an event that a
/// handler still needs (U11). Immutable.
/// </summary>
/// <param name="Dropped">The position of the newest event that was dropped.</param>
/// <param name="Events">All events after that, in order.</param>
/// <param name="Bytes">The total size of <paramref name="Events"/>.</param>
/// <param name="BytesMax">The size limit.</param>
/// <param name="Handlers">The positions of the handlers, in the order in which the handlers were added.</param>
internal sealed record EventLog(EventPosition Dropped, ImmutableList<StoredEvent> Events, long Bytes, long BytesMax, ImmutableArray<HandlerPosition> Handlers)
{
    public const long DefaultBytesMax = 16 << 20;

    public static EventLog Empty { get; } = new(default, [], 0, DefaultBytesMax, []);

    /// <summary>A summary of the dropped events, or null until the first event of feature level 0.5.</summary>
    public DroppedEvents? Past { get; init; }

    public EventPosition Newest => Events.IsEmpty ? Dropped : Events[^1].Position;

    /// <summary>The handler that keeps the event log above its size limit, or null if the log is within the limit.</summary>
    public HandlerPosition? Blocker => Bytes > BytesMax ? HandlerThatNeeds(Events[0]) : null;

    /// <param name="handler">See <see cref="HandlerId.ToString"/>.</param>
    public HandlerPosition? Find(string handler) => Handlers.FirstOrDefault(known => known.Id.ToString() == handler);

    /// <summary>Returns the retained events whose numbers are greater than the given number, in order.</summary>
    public IEnumerable<StoredEvent> After(long number)
    {
        for (long i = Math.Max(0, number - Dropped.Number); i < Events.Count; i++) yield return Events[(int)i];
    }

    /// <param name="after">The position of the last event that the reader has received.</param>
    /// <param name="isVisible">Returns whether the reader can see the events with a given name.</param>
    /// <param name="bytesMax">The page ends with the event that brings it to at least this size. Hidden events count too, so that the work is bounded.</param>
    public EventPage Read(EventPosition after, Predicate<string> isVisible, int bytesMax)
    {
        if (after.Number < Dropped.Number)
        {
            EventPageStatus status = Past?.StatusOf(after, isVisible) ?? EventPageStatus.Lost;
            return status == EventPageStatus.Ok ? Read(Dropped, isVisible, bytesMax) : new(status, [], Dropped, Newest);
        }

        if (after.Number > Newest.Number) return new(EventPageStatus.Future, [], after, Newest);
        EventPosition next = after.Number == Dropped.Number ? Dropped : Events[(int)(after.Number - Dropped.Number - 1)].Position;
        if (after.History != 0 && after != next) return new(EventPageStatus.OtherHistory, [], after, Newest);

        List<StoredEvent> page = [];
        foreach (StoredEvent stored in After(after.Number))
        {
            if (isVisible(stored.Name)) page.Add(stored);
            next = stored.Position;
            if ((bytesMax -= stored.Bytes) <= 0) break;
        }

        return new(EventPageStatus.Ok, page, next, Newest);
    }

    /// <summary>Adds an event from a snapshot.</summary>
    public EventLog Restored(StoredEvent stored) => this with { Events = Events.Add(stored), Bytes = Bytes + stored.Bytes };

    public EventLog With(string name, byte[] json, in ApplyContext context)
    {
        long number = Dropped.Number + Events.Count + 1;
        var stored = new StoredEvent(new EventPosition(number, context.Origin), context.Index, context.DateMs, name, json);

        // An idle handler's position moves up to just before its new event, so that it never has to search a long run of other events.
        ImmutableArray<HandlerPosition> handlers = ImmutableArray.CreateRange(Handlers, handler => handler.Id.Event != name ? handler
            : handler with { Handled = handler.Pending == 0 ? number - 1 : handler.Handled, Pending = handler.Pending + 1 });
        DroppedEvents? past = Past ?? (context.Rules.TracksDroppedEvents ? DroppedEvents.After(Dropped) : null);
        return (this with { Events = Events.Add(stored), Bytes = Bytes + stored.Bytes, Handlers = handlers, Past = past }).Trimmed();
    }

    public bool Has(ServiceCommand.Configure setup)
    {
        // The leader calls this for every command, so it uses no delegates.
        foreach (HandlerId id in setup.Handlers)
        {
            if (!Has(id)) return false;
        }

        return BytesMax == setup.EventBytesMax;
    }

    /// <summary>
    /// Applies a configuration. A new handler starts with the next event, so that a release which adds a mailer, for example, sends no mail about past events.
    /// </summary>
    public EventLog With(ServiceCommand.Configure setup)
    {
        IEnumerable<HandlerPosition> added = setup.Handlers.Where(id => !Has(id)).Select(id => new HandlerPosition(id, Newest.Number, Pending: 0));
        return (this with { BytesMax = setup.EventBytesMax, Handlers = [.. Handlers, .. added] }).Trimmed();
    }

    public EventLog With(ServiceCommand.Handled progress)
    {
        long number = Math.Min(progress.Number, Newest.Number);
        if (Find(progress.Handler) is not { Pending: > 0 } handler || number <= handler.Handled) return this;
        int count = After(handler.Handled).TakeWhile(stored => stored.Position.Number <= number).Count(handler.Needs);
        return (this with { Handlers = Handlers.Replace(handler, handler with { Handled = number, Pending = handler.Pending - count }) }).Trimmed();
    }

    public EventLog With(ServiceCommand.RemoveHandler removal) =>
        Find(removal.Handler) is { } handler ? (this with { Handlers = Handlers.Remove(handler) }).Trimmed() : this;

    private bool Has(HandlerId id)
    {
        foreach (HandlerPosition handler in Handlers)
        {
            if (handler.Id == id) return true;
        }

        return false;
    }

    private HandlerPosition? HandlerThatNeeds(StoredEvent stored) => Handlers.FirstOrDefault(handler => handler.Needs(stored));

    private EventLog Trimmed()
    {
        (int count, long bytes) = (0, Bytes);
        while (bytes > BytesMax && HandlerThatNeeds(Events[count]) is null) bytes -= Events[count++].Bytes;
        return count == 0 ? this
            : this with { Dropped = Events[count - 1].Position, Events = Events.RemoveRange(0, count), Bytes = bytes, Past = Past?.With(Events.Take(count)) };
    }
}
