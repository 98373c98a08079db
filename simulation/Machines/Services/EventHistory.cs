using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>All stored events of one branch of the log, also those that the state machine has dropped since, and where each handler has begun.</summary>
internal sealed class EventHistory
{
    private readonly List<StoredEvent> _events = [];
    private readonly List<(HandlerId Id, int EventsBefore)> _handlers = [];

    /// <summary>The event with number 1 comes first.</summary>
    public IReadOnlyList<StoredEvent> All => _events;

    public IEnumerable<HandlerId> Handlers => _handlers.Select(handler => handler.Id);

    /// <param name="log">After an entry.</param>
    /// <param name="setup">The entry, if it adds handlers.</param>
    public void OnApplied(EventLog log, ServiceCommand.Configure? setup)
    {
        _events.AddRange(log.After(_events.Count));
        foreach (HandlerId id in setup?.Handlers ?? [])
        {
            if (!Handlers.Contains(id)) _handlers.Add((id, _events.Count));
        }
    }

    /// <summary>Whether this very event has happened on this branch. It is known by its entry and content, and not by the history that its position names.</summary>
    public bool Has(StoredEvent stored) => _events.ElementAtOrDefault((int)stored.Position.Number - 1) is { } known
        && (known.Index, known.DateMs, known.Name) == (stored.Index, stored.DateMs, stored.Name) && known.Json.Span.SequenceEqual(stored.Json.Span);

    /// <summary>The last event below a number that a handler must get; null: there is none.</summary>
    public StoredEvent? LastOwed(HandlerId handler, long below = long.MaxValue)
    {
        int first = _handlers.Find(known => known.Id == handler).EventsBefore;
        for (int i = (int)Math.Min(below - 1, _events.Count) - 1; i >= first; i--)
        {
            if (_events[i].Name == handler.Event) return _events[i];
        }

        return null;
    }
}
