using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Tracks which state machines' handlers send commands to which other state machines. These commands bypass all limits, because two services that respond to
/// each other would otherwise block each other forever. Instead, callers and timers are held back at the start of such a chain (U14). Handlers run on the
/// leader, so none of this is in the log: a leader learns each link from the first command that uses it.
/// </summary>
internal sealed class ServiceFeeds
{
    private readonly ConditionalWeakTable<byte[], string> _senders = [];
    private readonly Dictionary<Replica, List<Replica>> _fed = [];

    /// <summary>
    /// Whether any command has been marked, which saves the lookup on a node without such handlers. It is set before the command is posted to the loop.
    /// </summary>
    private bool _hasMarked;

    /// <summary>Records that a command is sent by a handler of a state machine. Call it before the command is submitted. Thread-safe.</summary>
    /// <param name="payload">The entry's payload, in an array that is used for nothing else.</param>
    /// <param name="machine">The state machine whose event or external call the handler is processing.</param>
    public void Mark(ReadOnlyMemory<byte> payload, string machine)
    {
        _senders.AddOrUpdate(ArrayOf(payload)!, machine);
        _hasMarked = true;
    }

    /// <summary>Returns the state machine whose handler sent a command, or null if no handler on this node sent it.</summary>
    public string? SenderOf(ReadOnlyMemory<byte> payload) =>
        _hasMarked && ArrayOf(payload) is { } array && _senders.TryGetValue(array, out string? machine) ? machine : null;

    /// <summary>Returns the other state machines that <paramref name="source"/> feeds, directly or indirectly.</summary>
    public ReadOnlySpan<Replica> FedBy(Replica source) => CollectionsMarshal.AsSpan(_fed.GetValueOrDefault(source));

    public void Add(Replica source, Replica target, ReadOnlySpan<Replica> all)
    {
        if (source == target || Feeds(source, target)) return;
        Replica[] reached = [target, .. FedBy(target)];
        foreach (Replica feeder in all)
        {
            if (feeder != source && !Feeds(feeder, source)) continue;
            _fed[feeder] = [.. _fed.GetValueOrDefault(feeder, []).Union(reached.Where(fed => fed != feeder))];
        }
    }

    private static byte[]? ArrayOf(ReadOnlyMemory<byte> payload) => MemoryMarshal.TryGetArray(payload, out ArraySegment<byte> segment) ? segment.Array : null;

    private bool Feeds(Replica source, Replica target) => _fed.GetValueOrDefault(source)?.Contains(target) == true;
}
