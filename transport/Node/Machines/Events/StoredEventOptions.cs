using DEngine.Core.StateMachine.Services;
using DEngine.Events;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>
/// Configures the retention and the handlers of the events that one state machine emits, which are stored on every node. Use the same options on every node.
/// See docs/guides/services.md.
/// </summary>
public sealed class StoredEventOptions
{
    private readonly List<HandlerRegistration> _handlers = [];

    /// <summary>
    /// Gets or sets the size limit of the stored events in bytes, which must be positive (default: 16 MiB); the leader's value applies. Above the limit the
    /// oldest events are dropped or, if an event handler has yet to handle them, client commands are rejected. Each event counts as the size of its JSON plus
    /// 160 bytes, and uses that much memory on every node.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is zero or negative.</exception>
    public long BytesMax
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value, nameof(BytesMax));
            field = value;
        }
    } = EventLog.DefaultBytesMax;

    /// <summary>
    /// Gets or sets how long one invocation of a handler can run before the handler is reported as stuck; the invocation is not canceled. It must be greater
    /// than zero and at most one day. The default is 1 minute.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is zero, negative or greater than one day.</exception>
    public TimeSpan StuckAfter
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero, nameof(StuckAfter));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), nameof(StuckAfter));
            field = value;
        }
    } = TimeSpan.FromMinutes(1);

    internal IReadOnlyList<HandlerRegistration> Handlers => _handlers;

    /// <summary>Adds an event handler. A handler that the cluster has not run before receives only new events, not those that are already stored.</summary>
    /// <param name="handler">The handler, which receives all events of its type. The engine does not dispose of it.</param>
    /// <param name="name">
    /// The name under which the handler's position is stored in the log: 1 to 64 letters, digits, '_', '-' and '.'. If null, the name of the handler's class is
    /// used.
    /// </param>
    /// <exception cref="ArgumentException">The name is invalid, or another handler for this event type already has it.</exception>
    public StoredEventOptions AddHandler<TEvent>(IEventHandler<TEvent> handler, string? name = null)
        where TEvent : IEvent
    {
        ArgumentNullException.ThrowIfNull(handler);
        return AddHandler<TEvent>(name ?? handler.GetType().Name, handler.HandleAsync);
    }

    /// <summary>
    /// Adds a delegate as an event handler. A handler that the cluster has not run before receives only new events, not those that are already stored.
    /// </summary>
    /// <param name="name">The name under which the handler's position is stored in the log: 1 to 64 letters, digits, '_', '-' and '.'.</param>
    /// <param name="handle">The delegate that handles an event. See <see cref="IEventHandler{TEvent}.HandleAsync"/>.</param>
    /// <exception cref="ArgumentException">The name is invalid, or another handler for this event type already has it.</exception>
    public StoredEventOptions AddHandler<TEvent>(string name, Func<TEvent, EventContext, CancellationToken, Task> handle)
        where TEvent : IEvent
    {
        ArgumentNullException.ThrowIfNull(handle);
        return Add(new HandlerRegistration<TEvent>(name, (happened, context, _, cancellationToken) => handle(happened, context, cancellationToken)));
    }

    internal StoredEventOptions Add(HandlerRegistration handler)
    {
        if (_handlers.Exists(known => known.Id == handler.Id))
            throw new ArgumentException($"Two handlers of {handler.Id.Event} are named \"{handler.Id.Name}\". Give one of them another name.");
        if (_handlers.Count == ServiceCommand.HandlersMax)
            throw new ArgumentException($"A state machine has at most {ServiceCommand.HandlersMax} event handlers.");
        _handlers.Add(handler);
        return this;
    }

    internal StoredEventOptions Copy()
    {
        var copy = new StoredEventOptions { BytesMax = BytesMax, StuckAfter = StuckAfter };
        copy._handlers.AddRange(_handlers);
        return copy;
    }
}
