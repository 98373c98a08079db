using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that an event's idempotency key never identifies another event, even after an accepted data loss or in a cluster that is restored from a backup
/// (U11).
/// </summary>
internal sealed class EventKeyChecker
{
    private readonly Dictionary<string, string> _events = [];

    public void OnEmitted(StoredEvent stored, in ApplyContext context)
    {
        string key = stored.KeyFor(MachineDefinition.Name, "handler"), what =
            $"{stored.Name} {Encoding.UTF8.GetString(stored.Json.Span)} of entry {context.Index} in term {context.Term}";
        if (!_events.TryAdd(key, what) && _events[key] != what)
            throw new ViolationException($"OWN the key {key} identifies two events (U11): {_events[key]}, and {what}");
    }
}
