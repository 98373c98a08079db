using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Machines;

/// <summary>
/// A node's store and its own state machine, in the set that production has. A proposal travels behind the name of an addition to a counter, so the checkers of
/// counters prove that it is applied exactly once. The entries of a service travel as they do in production.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Simulated state machines hold only memory.")]
internal sealed class WatchedMachine : IStateMachine, IStateMachineObserver, IMachineSetHolder
{
    /// <summary>Between the name of the addition and the command.</summary>
    public const byte Separator = 0;

    /// <summary>Between the name of the addition and the commands of a batch, which have one byte each.</summary>
    public const byte BatchSeparator = 1;

    private static readonly byte[] Prefix = MachineName.ToPrefix(OwnMachine.Name);

    private readonly NodeId _node;
    private readonly MachineBooks? _books;
    private readonly IStateMachine _store;
    private readonly IStateMachine _own;
    private readonly StateMachineSet _set;
    private readonly MachineClock _clock;

    /// <summary>Null: the events are not compared, because a new release may emit others than the old one.</summary>
    private readonly EventChecker? _events;
    private readonly bool _isWitness;
    private long _published;

    /// <summary>The newest entry that has been applied. A durable state machine may begin to run at it, before it is published.</summary>
    private long _applied;
    private long _lastEvent;
    private bool _hasChanged;
    private bool _isFromReceipt;

    /// <summary>The swarm's machines emit one event for each command that does not fail.</summary>
    private int _eventsOwed;
    private long _failedIndex;
    private Exception? _failure;
    private int _restores;

    public WatchedMachine(NodeId node, IStateMachine store, MachineBooks books, bool isWitness, IStateMachine? own = null, bool isOldCode = false)
        : this(node, store, own ?? books.Create(), books.Own.CreatePartner?.Invoke(), books.Clock) =>
        (_books, _isWitness, _events) = (books, isWitness, isOldCode ? null : new EventChecker(node));

    private WatchedMachine(NodeId node, IStateMachine store, IStateMachine own, IStateMachine? partner, MachineClock clock, string name = OwnMachine.Name)
    {
        (_node, _store, _own, _clock) = (node, store, own, clock);

        // Every other node has one more, which is never used (U2).
        NamedStateMachine[] unused = node.Value % 2 == 0 ? [new NamedStateMachine("unused", new Ledger())] : [];
        NamedStateMachine[] second = partner is null ? [] : [new NamedStateMachine(OwnMachine.PartnerName, partner)];
        _set = new StateMachineSet(store, [new NamedStateMachine(name, _own, this), .. second, .. unused]);
    }

    /// <summary>Called when the state of the own state machine has been replaced.</summary>
    public Action? Restored { get; init; }

    /// <summary>Called when a batch has reached the replica.</summary>
    public Action? Batched { get; init; }

    /// <summary>Called when a reply has been taken from a receipt.</summary>
    public Action? Replayed { get; init; }

    public ulong StateDigest => _set.StateDigest;

    public StateMachineSet Set => _set;

    public TimeSpan? SkippedTime => _books is { MayWorkUnasked: false } ? null : _clock.SkippedBefore(_published + 1);

    private bool IsRunning => _set.Find(Prefix) is { IsRunning: true, Code: not null };

    private int Version => _set.Registry.RecordOf(OwnMachine.Name).Code.Version;

    public ReadOnlySpan<byte> PartOf(ReadOnlySpan<byte> command) => ProposalIn(command) ?? command;

    /// <summary>Returns whether a client's command carries a batch.</summary>
    public static bool HasBatch(ReadOnlySpan<byte> command) => ProposalIn(command) is { } proposal && !proposal.AsSpan().StartsWith(Prefix);

    /// <summary>Without releases the workload also has commands that are cut short, and they are to reach the log.</summary>
    public Refusal? RefusalOf(ReadOnlySpan<byte> command) => _books?.Own.CreateOld is null ? null : _set.RefusalOf(PartOf(command));

    public bool CanApply(ReadOnlySpan<byte> command) => RefusalOf(command) is null;

    /// <summary>The same without judging, for a tool that works on entries which need not be committed.</summary>
    public static IStateMachine Unwatched(IStateMachine store, MachineBooks? books) =>
        books is null ? store : new WatchedMachine(new NodeId(1), store, books.Create(), books.Own.CreatePartner?.Invoke(), books.Clock);

    /// <summary>Like <see cref="Unwatched"/>, for a tool that lacks the application's code, as the server's program does.</summary>
    public static IStateMachine WithoutCode(IStateMachine store, MachineBooks books) =>
        new WatchedMachine(new NodeId(1), store, new Ledger(), partner: null, books.Clock, name: "other");

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        (_failure, _applied) = (null, context.Index);
        if (_own is DurableMeter durable) NoteAdoption(durable, command);
        if (context.Level >= FeatureLevel.Fourth && ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named) && named.StartsWith(Prefix))
        {
            reply.Write(Take(StepKind.Service, context, command, named[Prefix.Length..].ToArray()).Span);
        }
        else if (MachineControl.IsIn(command) && MachineControl.TryRead(command) is MachineControl.Raise)
        {
            Raise(_clock.Shift(context), command, reply);
        }
        else
        {
            _set.Apply(context, command, reply);
            if (ProposalIn(command) is { } proposed) Propose(context, proposed);
        }
    }

    public void Publish(long appliedIndex)
    {
        _set.Publish(_published = appliedIndex);
        _set.TimeAhead = _clock.SkippedBefore(appliedIndex + 1);
        if (_own is Ledger or Warehouse && _eventsOwed != 0) throw new ViolationException($"OWN {_node} has published, and owes {_eventsOwed} events");
        if (_hasChanged && IsRunning) _books?.OnPublished(_node, appliedIndex, _own);
        if (IsRunning) _events?.OnPublished();
        _hasChanged = false;
    }

    public IStateCapture Capture() => _set.Capture();

    public IStateCapture CaptureFor(CapturePurpose purpose) => ICapturesForPurpose.Capture(_set, purpose);

    public IStateRestore BeginRestore() => _set.BeginRestore();

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        int restores = _restores;
        _set.Restore(restore, _applied = _published = appliedIndex);
        if (IsRunning && _restores != restores + 1)
            throw new ViolationException($"OWN {_node} does not tell its observer once that its state is replaced");
    }

    /// <summary>A replica that may halt is judged by the books alone.</summary>
    public ulong ComputeDigest() => _books?.Own.CreateOld is null ? _set.ComputeDigest() : _store.ComputeDigest();

    public void OnEvent(StateMachineEvent emitted)
    {
        if (emitted.Index > _published || emitted.Index < _lastEvent)
            throw new ViolationException($"OWN {_node} tells an event of entry {emitted.Index} after one of {_lastEvent}, and has published {_published}");
        _lastEvent = emitted.Index;
        _eventsOwed--;
        _events?.OnTold(emitted);
        _books?.OnPublished(_node, _published, _own);
    }

    /// <summary>By a snapshot, or at the end of a halt.</summary>
    public void OnRestored()
    {
        _restores++;
        Restored?.Invoke();
        _events?.Clear();
        if (!_isWitness) _books?.OnPublished(_node, Math.Max(_published, _applied), _own);
    }

    public void OnFailed(long index, Exception failure) => (_failedIndex, _failure) = (index, failure);

    /// <summary>Returns the command or batch that an addition carries, encoded as in production, or null if it carries none.</summary>
    private static byte[]? ProposalIn(ReadOnlySpan<byte> command)
    {
        if (!WorkloadCommand.TryRead(command, out WorkloadCommand read) || read.Text.IndexOfAny(Separator, BatchSeparator) is not (>= 0 and var at))
            return null;
        ReadOnlySpan<byte> proposed = read.Text[(at + 1)..];
        if (read.Text[at] == Separator) return [.. Prefix, .. proposed];
        return CommandBatch.Encode(Prefix, [.. proposed.ToArray().Select(single => new ReadOnlyMemory<byte>([single]))]).Span.ToArray();
    }

    /// <summary>Files that an operator adopts although they do not match the log have a state that the model cannot know.</summary>
    private void NoteAdoption(DurableMeter meter, ReadOnlySpan<byte> command)
    {
        if (MachineControl.TryRead(command) is not MachineControl.Adopt adopt || adopt.Node != _node || meter.Directory is not { } directory) return;
        Replica replica = _set.Find(Prefix)!;
        if (replica.IsReplaying || replica.Fault?.Kind == HaltKind.Overruled || DurableHost.IsOfFiles(replica.Fault)) meter.Disk.Unmatched.Add(directory);
    }

    private void Propose(in ApplyContext context, byte[] proposed)
    {
        if (ServiceCommand.TryFind(proposed, out ReadOnlySpan<byte> named))
        {
            _ = Take(StepKind.Service, context, proposed, named[Prefix.Length..].ToArray());
            if (IsRunning && _own is Ledger) _eventsOwed += CommandBatch.CountIn(named[Prefix.Length..]);
            Batched?.Invoke();
            return;
        }

        ReadOnlyMemory<byte> kept = Take(StepKind.Command, context, proposed, proposed[Prefix.Length..]);
        if (!IsRunning || _own is not (Ledger or Warehouse)) return;
        bool hasFailed = _own is Warehouse && NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> answer) && answer.Span[0] == '!';
        if (!hasFailed) _eventsOwed++;
        if ((_failedIndex == context.Index) != (hasFailed && _set.CanApply(proposed)))
            throw new ViolationException($"OWN {_node} answers entry {context.Index} otherwise than it tells its observer");
    }

    /// <returns>The reply, as a session keeps it.</returns>
    private ReadOnlyMemory<byte> Take(StepKind kind, in ApplyContext context, ReadOnlySpan<byte> command, byte[] body)
    {
        var kept = new ArrayBufferWriter<byte>();
        if (kind == StepKind.Service) _books?.Aim(context, body);
        ApplyContext shifted = _clock.Shift(context);
        bool wasReplaying = _set.Find(Prefix) is { IsReplaying: true };
        _set.Apply(shifted, command, kept);
        _isFromReceipt = wasReplaying && _set.Find(Prefix) is { IsReplaying: true } or { IsRunning: true };
        if (_isFromReceipt) Replayed?.Invoke();
        Judge(new MachineStep(kind, shifted with { Version = Version }, body), kept.WrittenMemory);
        return kept.WrittenMemory;
    }

    private void Raise(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        int before = Version;
        _set.Apply(context, command, reply);
        int after = Version;
        if (after > before) Judge(new MachineStep(StepKind.Version, context with { Version = after }, Subject: before + 1), kept: default);
    }

    private void Judge(in MachineStep step, ReadOnlyMemory<byte> kept)
    {
        _books?.OnApplying(step);
        if (!IsRunning && !(_isFromReceipt && (step.Kind == StepKind.Command || step.IsBatch))) return;
        if (_own is not Meter { IsTainted: true } && _books?.OnApplied(_node, step, kept, _failure) is { } events) _events?.Expect(events);
        _hasChanged = true;
    }
}
