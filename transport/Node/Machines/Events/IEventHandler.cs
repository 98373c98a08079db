using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>
/// Handles one type of event by performing side effects that a state machine must not perform itself, such as sending an email. The handler runs on the leader,
/// and receives the events one at a time, in order, and at least once. See docs/guides/services.md.
/// </summary>
/// <typeparam name="TEvent">The type of event that the state machine emits.</typeparam>
[SuppressMessage("Naming", "CA1711", Justification = "This is the standard term, and the type is not a .NET event delegate.")]
public interface IEventHandler<in TEvent>
    where TEvent : IEvent
{
    /// <summary>Handles an event. If this method throws, the same event is retried after a delay, and later events wait.</summary>
    /// <param name="happened">The event.</param>
    /// <param name="context">Information about this delivery, including the idempotency key that identifies a redelivered event.</param>
    /// <param name="cancellationToken">A token that is canceled when this node loses leadership or stops, or when an operator skips the event.</param>
    Task HandleAsync(TEvent happened, EventContext context, CancellationToken cancellationToken);
}
