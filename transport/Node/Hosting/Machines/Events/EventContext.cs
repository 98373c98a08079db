namespace DEngine;

/// <summary>What an <see cref="IEventHandler{TEvent}"/> knows about an event beside its content.</summary>
public sealed record EventContext
{
    /// <summary>
    /// The same each time that this event is delivered, on any node and to any handler. No other event has it, not even after a restore. Pass it to whatever
    /// must not happen twice.
    /// </summary>
    public required string IdempotencyKey { get; init; }

    /// <summary>Of the event among all events of its state machine.</summary>
    public EventPosition Position { get; init; }

    /// <summary>The cluster's date when the event was emitted.</summary>
    public DateTimeOffset Date { get; init; }

    /// <summary>1, and one more for each failure of this event on this node. Another node may have delivered the event before, so 1 does not mean that it is new.</summary>
    public int Attempt { get; init; } = 1;
}
