using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines;

/// <summary>Checks that a node delivers to its watchers the same events, in the same order, as the reference replica emitted for the same commands.</summary>
internal sealed class EventChecker(NodeId node)
{
    private readonly List<StateMachineEvent> _expected = [];
    private readonly List<StateMachineEvent> _delivered = [];
    private bool _isSuspended;

    /// <summary>Ignores the events up to the next publish, because the model cannot predict those of a state that is known to be wrong.</summary>
    public void Suspend() => _isSuspended = true;

    public void Expect(IEnumerable<StateMachineEvent> events) => _expected.AddRange(events);

    public void OnDelivered(StateMachineEvent emitted) => _delivered.Add(emitted);

    /// <summary>Forgets the pending events. When a node's state is replaced, the events that it held back are never delivered.</summary>
    public void Clear()
    {
        _expected.Clear();
        _delivered.Clear();
        _isSuspended = false;
    }

    /// <summary>Compares the events after the node has published all commands that it has applied, and has therefore delivered their events.</summary>
    public void OnPublished()
    {
        for (int i = 0; !_isSuspended && i < Math.Max(_expected.Count, _delivered.Count); i++)
        {
            StateMachineEvent? expected = _expected.ElementAtOrDefault(i), delivered = _delivered.ElementAtOrDefault(i);
            if (expected is null || delivered is null || expected.Index != delivered.Index || !expected.Data.Span.SequenceEqual(delivered.Data.Span))
            {
                throw new ViolationException(
                    $"OWN replicas diverged: {node} emitted {Show(delivered)}, but a replica that was never restored from a snapshot emitted {Show(expected)}");
            }
        }

        Clear();
    }

    private static string Show(StateMachineEvent? emitted) =>
        emitted is null ? "no event" : $"the event {ReferenceReplica.Show(emitted.Data.Span)} at log entry {emitted.Index}";
}
