using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Holds all stored events of one branch of the log, including those that the state machine has since dropped, and the point at which each handler started.
/// </summary>
internal sealed class EventHistory
{
    private readonly List<StoredEvent> _events = [];
    private readonly List<(HandlerId Id, int EventsBefore)> _handlers = [];

    /// <summary>All events in order, starting with event number 1.</summary>
    public IReadOnlyList<StoredEvent> All => _events;

    public IEnumerable<HandlerId> Handlers => _handlers.Select(handler => handler.Id);

    /// <param name="log">The service's event log after an entry.</param>
    /// <param name="setup">The entry if it adds handlers, or otherwise null.</param>
    public void OnApplied(EventLog log, ServiceCommand.Configure? setup)
    {
        _events.AddRange(log.After(_events.Count));
        foreach (HandlerId id in setup?.Handlers ?? [])
        {
            if (!Handlers.Contains(id)) _handlers.Add((id, _events.Count));
        }
    }

    /// <summary>
    /// Returns true if this exact event occurred on this branch. The event is identified by its entry and content, not by the history that its position names.
    /// </summary>
    public bool Has(StoredEvent stored) => _events.ElementAtOrDefault((int)stored.Position.Number - 1) is { } known
        && (known.Index, known.DateMs, known.Name) == (stored.Index, stored.DateMs, stored.Name) && known.Json.Span.SequenceEqual(stored.Json.Span);

    /// <summary>Returns the last event numbered below <paramref name="below"/> that a handler must receive, or null if there is none.</summary>
    public StoredEvent? LastEventFor(HandlerId handler, long below = long.MaxValue)
    {
        int first = _handlers.Find(known => known.Id == handler).EventsBefore;
        for (int i = (int)Math.Min(below - 1, _events.Count) - 1; i >= first; i--)
        {
            if (_events[i].Name == handler.Event) return _events[i];
        }

        return null;
    }
}
