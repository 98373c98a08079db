using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Machines;

/// <summary>
/// A node's store and its own state machine, in the set that production has. A proposal travels behind the name of an addition to a counter, so the checkers of
/// counters prove that it is applied exactly once.
/// </summary>
internal sealed class WatchedMachine : IStateMachine, IStateMachineObserver
{
    /// <summary>Between the name of the addition and the command.</summary>
    public const byte Separator = 0;

    private static readonly byte[] Prefix = MachineName.ToPrefix(OwnMachine.Name);

    private readonly NodeId _node;
    private readonly MachineBooks? _books;
    private readonly IStateMachine _own;
    private readonly IStateMachine _set;
    private readonly bool _isWitness;
    private long _published;
    private long _lastEvent;
    private bool _hasChanged;

    /// <summary>The swarm's machines emit one event for each command that does not fail.</summary>
    private int _eventsOwed;
    private long _failedIndex;
    private int _restoresOwed;

    public WatchedMachine(NodeId node, IStateMachine store, MachineBooks books, bool isWitness)
        : this(node, store, books.Create()) => (_books, _isWitness) = (books, isWitness);

    private WatchedMachine(NodeId node, IStateMachine store, IStateMachine own)
    {
        (_node, _own) = (node, own);

        // Every other node has one more, which is never used (U2).
        NamedStateMachine[] unused = node.Value % 2 == 0 ? [new NamedStateMachine("unused", new Ledger())] : [];
        _set = new StateMachineSet(store, [new NamedStateMachine(OwnMachine.Name, _own, this), .. unused]);
    }

    public ulong StateDigest => _set.StateDigest;

    /// <summary>The same without books, for a tool that works on entries which need not be committed.</summary>
    public static IStateMachine Unwatched(IStateMachine store, OwnMachine? own) => own is null ? store : new WatchedMachine(new NodeId(1), store, own.Create());

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        _set.Apply(context, command, reply);
        if (!WorkloadCommand.TryRead(command, out WorkloadCommand read) || read.Text.IndexOf(Separator) is not (>= 0 and var at)) return;
        byte[] proposed = read.Text[(at + 1)..].ToArray();
        var kept = new ArrayBufferWriter<byte>();
        _books?.OnApplying(context, proposed);
        _set.Apply(context, [.. Prefix, .. proposed], kept);
        _books?.OnApplied(_node, context, kept.WrittenMemory);
        _hasChanged = true;
        if (_own is not (Ledger or Warehouse)) return;
        bool hasFailed = _own is Warehouse && kept.WrittenSpan[1] == '!';
        if (!hasFailed) _eventsOwed++;
        if ((_failedIndex == context.Index) != (hasFailed && _set.CanApply([.. Prefix, .. proposed])))
            throw new ViolationException($"OWN {_node} answers entry {context.Index} otherwise than it tells its observer");
    }

    public void Publish(long appliedIndex)
    {
        _set.Publish(_published = appliedIndex);
        if (_own is Ledger or Warehouse && _eventsOwed != 0) throw new ViolationException($"OWN {_node} has published, and owes {_eventsOwed} events");
        if (_hasChanged) _books?.OnPublished(_node, appliedIndex, _own);
        _hasChanged = false;
    }

    public IStateCapture Capture() => _set.Capture();

    public IStateRestore BeginRestore() => _set.BeginRestore();

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        _restoresOwed++;
        _set.Restore(restore, appliedIndex);
        if (_restoresOwed != 0) throw new ViolationException($"OWN {_node} does not tell its observer once that its state is replaced");
        if (!_isWitness) _books?.OnPublished(_node, appliedIndex, _own);
    }

    public ulong ComputeDigest() => _set.ComputeDigest();

    public void OnEvent(StateMachineEvent emitted)
    {
        if (emitted.Index > _published || emitted.Index < _lastEvent)
            throw new ViolationException($"OWN {_node} tells an event of entry {emitted.Index} after one of {_lastEvent}, and has published {_published}");
        _lastEvent = emitted.Index;
        _eventsOwed--;
        _books?.OnPublished(_node, _published, _own);
    }

    public void OnRestored() => _restoresOwed--;

    public void OnFailed(long index, Exception failure) => _failedIndex = index;
}
