namespace DEngine;

/// <summary>Describes one delivery of an event. It is passed to an <see cref="IEventHandler{TEvent}"/> with the event.</summary>
public sealed record EventContext
{
    /// <summary>
    /// Gets a key that is the same for every delivery of this event, on any node and to any handler. No other event has this key, even after a restore. Use it
    /// to deduplicate side effects that must not happen twice.
    /// </summary>
    public required string IdempotencyKey { get; init; }

    /// <summary>Gets the position of the event among all events of its state machine.</summary>
    public EventPosition Position { get; init; }

    /// <summary>Gets the date and time, as recorded in the log, at which the event was emitted.</summary>
    public DateTimeOffset Date { get; init; }

    /// <summary>
    /// Gets the attempt number, which starts at 1 and increases with each failure of this event on this node. Another node may have delivered the event before,
    /// so 1 does not mean that the event is new.
    /// </summary>
    public int Attempt { get; init; } = 1;
}
