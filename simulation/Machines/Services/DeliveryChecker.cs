using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that an event handler gets only committed events of its type, and none before it has handled all earlier ones (U11). It may get an event more than
/// once. Like a real handler, this checker identifies an event by its idempotency key.
/// </summary>
internal sealed class DeliveryChecker
{
    private readonly HashSet<(HandlerId Handler, EventPosition Event)> _handled = [];

    /// <summary>The number of handled events, not counting redeliveries.</summary>
    public int HandledCount => _handled.Count;

    /// <summary>Takes over the handled events of the old cluster, because they remain handled in a restored cluster.</summary>
    public void Inherit(DeliveryChecker old) => _handled.UnionWith(old._handled);

    /// <param name="handler">The handler that receives an event.</param>
    /// <param name="given">The event.</param>
    /// <param name="history">The event history of the branch that the handler's node is on.</param>
    public void OnGiven(HandlerId handler, StoredEvent given, EventHistory history)
    {
        if (given.Name != handler.Event || !history.Has(given))
            throw new ViolationException($"OWN the handler {handler} gets {given.Name} {given.Position}, which is not a committed event of its type (U11)");
        if (history.LastEventFor(handler, below: given.Position.Number) is { } earlier && !_handled.Contains((handler, earlier.Position)))
            throw new ViolationException($"OWN the handler {handler} gets event {given.Position}, but has not handled event {earlier.Position} (U11)");
    }

    public void OnHandled(HandlerId handler, StoredEvent handled) => _handled.Add((handler, handled.Position));

    /// <summary>Returns a handler that has not handled all of its events, or null if there is none.</summary>
    public HandlerId? FindBehind(EventHistory history) =>
        history.Handlers.FirstOrDefault(handler => history.LastEventFor(handler) is { } last && !_handled.Contains((handler, last.Position)));
}
