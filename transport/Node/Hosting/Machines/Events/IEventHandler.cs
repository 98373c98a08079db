using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>
/// Does for one type of event what a state machine must not do itself, such as sending a mail. It runs on the leader, and gets the events one at a time, in
/// order, and each at least once. See docs/guides/services.md.
/// </summary>
/// <typeparam name="TEvent">The type that the state machine emits.</typeparam>
[SuppressMessage("Naming", "CA1711", Justification = "It is the field's word, and no delegate of a .NET event is meant.")]
public interface IEventHandler<in TEvent>
    where TEvent : IEvent
{
    /// <summary>Handles an event. If it throws, it gets the same event again after a pause, and later events wait.</summary>
    /// <param name="happened">The event.</param>
    /// <param name="context">Has the key by which a repeat is recognised.</param>
    /// <param name="cancellationToken">Cancelled when this node stops leading, when it stops, and when an operator skips the event.</param>
    Task HandleAsync(TEvent happened, EventContext context, CancellationToken cancellationToken);
}
