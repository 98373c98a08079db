using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Services;
using DEngine.DependencyInjection;
using DEngine.Protocol.Services;

namespace DEngine.Events;

/// <summary>Passes one event to the application's code.</summary>
/// <param name="happened">The event.</param>
/// <param name="context">The context of this delivery.</param>
/// <param name="fence">The term in which this node leads, and its fencing token. It fences the clients that the handler injects.</param>
/// <param name="cancellationToken">The token that is passed to the handler.</param>
internal delegate Task HandlerCall<in TEvent>(TEvent happened, EventContext context, Fence fence, CancellationToken cancellationToken);

/// <summary>A handler that the application has added. Several engines may share it.</summary>
internal abstract class HandlerRegistration(HandlerId id)
{
    public HandlerId Id => id;

    /// <summary>
    /// Creates the delegate that deserializes a stored event in the state machine's format, and passes it to the handler. Call it before the node starts.
    /// </summary>
    /// <exception cref="InvalidOperationException">The state machine would never emit an event under that name.</exception>
    public abstract HandlerCall<StoredEvent> Bind(ServiceCore service);
}

internal sealed class HandlerRegistration<TEvent>(string name, HandlerCall<TEvent> call) : HandlerRegistration(IdOf(name))
    where TEvent : IEvent
{
    public override HandlerCall<StoredEvent> Bind(ServiceCore service)
    {
        if (typeof(TEvent).IsAbstract && service.Messages.Find(typeof(TEvent)) is null)
        {
            throw new InvalidOperationException(
                $"The event handler {Id} would receive no events: {typeof(TEvent).Name} is abstract, and events are stored under their concrete types. "
                + "Add a handler for each concrete type.");
        }

        MessageFormat<TEvent> format = service.FormatOf<TEvent>(JsonStrictness.Loose);
        return (stored, context, fence, cancellationToken) => call(format.Stored.Read(stored.Json.Span, "The event"), context, fence, cancellationToken);
    }

    private static HandlerId IdOf(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return NamePrefix.IsValid(name) ? new HandlerId(name, NamePrefix.OfMessage(typeof(TEvent))) : throw new ArgumentException(
            $"Invalid event handler name \"{name}\": a name must consist of 1 to {NamePrefix.NameLengthMax} letters, digits, '_', '-' and '.'. "
            + "Pass a valid name when you add the handler.", nameof(name));
    }
}
