using DEngine.Core.StateMachine.Services;
using DEngine.Events;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>How many events of one state machine are kept, and what handles them. Give every node the same. See docs/guides/services.md.</summary>
public sealed class StoredEventOptions
{
    private readonly List<HandlerRegistration> _handlers = [];

    /// <summary>
    /// Beyond so many bytes the oldest events are dropped. If a handler still needs the oldest, callers' commands are refused instead. An event counts as its JSON
    /// and 160 bytes, and takes that much memory on every node. The leader's value holds. Above 0; default 16 MiB.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not above 0.</exception>
    public long BytesMax
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value, nameof(BytesMax));
            field = value;
        }
    } = EventLog.DefaultBytesMax;

    /// <summary>When one call has taken so long, its handler is reported as stuck. The call goes on. Above 0, a day at most; default 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is not in that range.</exception>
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

    /// <summary>Adds a handler. One that is new to the cluster begins with the next event.</summary>
    /// <param name="handler">Gets all events of its type. The engine does not dispose of it.</param>
    /// <param name="name">The log keeps the handler's position under it: 1 to 64 letters, digits, '_', '-' and '.'. Null: the name of its class.</param>
    /// <exception cref="ArgumentException">The name is not valid, or another handler of this type of event has it.</exception>
    public StoredEventOptions AddHandler<TEvent>(IEventHandler<TEvent> handler, string? name = null)
        where TEvent : IEvent
    {
        ArgumentNullException.ThrowIfNull(handler);
        return AddHandler<TEvent>(name ?? handler.GetType().Name, handler.HandleAsync);
    }

    /// <summary>The same with a function.</summary>
    /// <param name="name">The log keeps the handler's position under it: 1 to 64 letters, digits, '_', '-' and '.'.</param>
    /// <param name="handle">See <see cref="IEventHandler{TEvent}.HandleAsync"/>.</param>
    /// <exception cref="ArgumentException">The name is not valid, or another handler of this type of event has it.</exception>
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
        if (_handlers.Count == ServiceCommand.HandlersMax) throw new ArgumentException($"A state machine has at most {ServiceCommand.HandlersMax} event handlers.");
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
