using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Which state machine's handlers send commands to which other. Those commands pass every bound, or two services that answer each other would block each other
/// for good. So callers and timers are held back at the beginning of such a chain instead (U14). Handlers run on the leader, and so none of this is in the log:
/// a leader learns each link from the first command that takes it.
/// </summary>
internal sealed class ServiceFeeds
{
    private readonly ConditionalWeakTable<byte[], string> _senders = [];
    private readonly Dictionary<Replica, List<Replica>> _fed = [];

    /// <summary>Spares a node without such handlers the search. It is set before the command is posted to the loop.</summary>
    private bool _hasMarked;

    /// <summary>Says of a command, before it is submitted, that a handler of a state machine sends it. Any thread.</summary>
    /// <param name="payload">Of the entry, in an array of its own.</param>
    /// <param name="machine">Whose event or call the handler has.</param>
    public void Mark(ReadOnlyMemory<byte> payload, string machine)
    {
        _senders.AddOrUpdate(ArrayOf(payload)!, machine);
        _hasMarked = true;
    }

    /// <summary>Null: no handler on this node has sent it.</summary>
    public string? SenderOf(ReadOnlyMemory<byte> payload) =>
        _hasMarked && ArrayOf(payload) is { } array && _senders.TryGetValue(array, out string? machine) ? machine : null;

    /// <summary>The other state machines that one feeds, directly or through others.</summary>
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
