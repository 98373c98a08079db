using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Catalog;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Machines.Threads;

namespace DEngine.Simulation.Machines;

/// <summary>Compares the replies, events and states of one state machine on one node with those of the run's reference replica.</summary>
internal sealed class WatchedReplica : IStateMachineObserver, IOutageObserver, IBacklogObserver
{
    private readonly NodeId _node;
    private readonly StateMachineChecker _machineChecker;
    private readonly IStateMachine _machine;

    /// <summary>The event checker, or null if the node runs the previous release, which may emit different events.</summary>
    private readonly EventChecker? _events;
    private long _published;

    /// <summary>The newest entry that has been applied. A durable state machine may start running at it, before it is published.</summary>
    private long _applied;
    private long _lastEvent;
    private bool _hasChanged;
    private (long Index, Exception? Exception) _failure;
    private int _restores;

    public WatchedReplica(NodeId node, StateMachineChecker machineChecker, IStateMachine machine, bool isOldCode = false)
    {
        (_node, _machineChecker, _machine, _events) = (node, machineChecker, machine, isOldCode ? null : new EventChecker(node));
        ulong build = machine is ICatalogService catalog ? (ulong)catalog.Build : !machineChecker.AnnouncesBuilds ? 0UL : isOldCode ? 1UL : 2UL;
        Code = new NamedStateMachine(machineChecker.Name, machine, this) { Build = build };
    }

    public NamedStateMachine Code { get; }

    /// <summary>The set that contains <see cref="Code"/>. The <see cref="WatchedMachine"/> assigns it.</summary>
    public StateMachineSet Set { private get => field ?? throw new InvalidOperationException("The replica is not part of a set."); set; }

    public bool IsWitness { get; init; }

    /// <summary>Counts the code paths that the replica takes.</summary>
    public Action<Quantity>? Count { get; init; }

    /// <summary>Called with each command or batch that the state machine has applied.</summary>
    public Action<MachineStep>? Applied { get; init; }

    /// <summary>Returns whether the node is the leader of a term.</summary>
    public Predicate<long>? Leads { get; init; }

    private Replica Replica => Set.Find(Code.Prefix)!;

    private int Version => Replica.Record.Code.Version;

    public void OnEntry(long index) => _applied = index;

    /// <summary>Applies a command, a batch or an entry for a service, and checks the reply.</summary>
    public void Apply(StepKind kind, in ApplyContext context, ReadOnlySpan<byte> command, byte[] body, IBufferWriter<byte> reply)
    {
        if (kind == StepKind.Service) _machineChecker.Aim(context, body);
        ApplyContext shifted = _machineChecker.Clock.Shift(context);
        _machineChecker.Rollout?.OnApplying(context, Replica, Leads?.Invoke(context.Term) == true);
        bool wasReplaying = Replica.IsReplaying;
        var kept = new ArrayBufferWriter<byte>();
        Set.Apply(shifted, command, kept);
        reply.Write(kept.WrittenSpan);

        var step = new MachineStep(kind, shifted with { Version = Version }, body);
        bool isFromReceipt = wasReplaying && Replica is { IsReplaying: true } or { IsRunning: true };
        if (isFromReceipt) Count?.Invoke(Quantity.ReplayedReceipts);
        if (step.IsBatch) Count?.Invoke(Quantity.CommandBatches);
        if (kind == StepKind.Command || step.IsBatch)
            _machineChecker.Proposals.OnApplied(step.Position, command, kept.WrittenSpan, isAccepted: AcceptedReply.TryRead(kept.WrittenSpan, Set) is not null);
        if (Replica.Record.Lock is not null && NamedStateMachine.TryReadReply(kept.WrittenMemory, out ReadOnlyMemory<byte> given)
            && given.Span.StartsWith(CommitCommand.BusyReply)) return;
        Check(step, kept.WrittenMemory, isFromReceipt);
        if (!Replica.IsRunning || isFromReceipt) return;
        Applied?.Invoke(step);
        if (_machine is Warehouse && (_failure.Index == context.Index) != Warehouse.IsFailure(kept.WrittenMemory))
        {
            throw new ViolationException(
                $"OWN the reply of {_node} to entry {context.Index} and the report to its observer disagree on whether the command failed");
        }
    }

    /// <summary>Applies any control command but a request to raise the version.</summary>
    public void ApplyControl(MachineControl.OfMachine control, in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (_machineChecker.LateResults is null)
        {
            Set.Apply(context, command, reply);
            return;
        }

        long[] skipped = [.. Replica.Record.Skipped];
        Set.Apply(context, command, reply);
        foreach (long index in Replica.Record.Skipped.Except(skipped))
        {
            _machineChecker.OnSkipped(index, new LogPosition(context.Term, context.Index), isForced: control is MachineControl.Skip);
            if (control is MachineControl.CancelVote) Count?.Invoke(Quantity.CanceledCommands);
        }

        _machineChecker.HaveRepliesDiffered |= control is MachineControl.GetReply;
        if (control is MachineControl.GetReply) Count?.Invoke(Quantity.RequestedReplies);
        if (control is MachineControl.CancelVote { HasFinished: true }) Count?.Invoke(Quantity.FinishedVotes);
        if (control is MachineControl.ReportBacklog { IsFull: true }) Count?.Invoke(Quantity.FullBacklogs);
    }

    /// <summary>Applies an admin request to raise the version.</summary>
    public void Raise(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        (int before, ApplyContext shifted) = (Version, _machineChecker.Clock.Shift(context));
        Set.Apply(shifted, command, reply);
        if (Version > before) Check(new MachineStep(StepKind.Version, shifted with { Version = Version }, Subject: before + 1), default, isFromReceipt: false);
    }

    /// <summary>
    /// Called when an operator makes the cluster adopt a node's state. If it is this node's, and its durable state machine's files may not match the log,
    /// this records their directory as unmatched, because the model cannot know the state in them.
    /// </summary>
    public void OnAdopting(NodeId adopted)
    {
        _machineChecker.Rollout?.HasAdopted = true;
        if (adopted != _node || _machine is not DurableMachine { Directory: { } directory } durable) return;
        if (!Replica.IsReplaying && Replica.Fault?.Kind != HaltKind.Overruled && !DurableHost.IsFileFault(Replica.Fault)) return;
        durable.Disk.Unmatched.Add(directory);
        _machineChecker.LateResults?.HasUnknownState = true;
    }

    public void OnPublishing(long appliedIndex) => _published = appliedIndex;

    public void OnPublished()
    {
        // The thread checks the states that it publishes.
        if (Replica.Backlog is { Count: > 0 }) return;
        if (_hasChanged && Replica.IsRunning) _machineChecker.OnPublished(_node, _published, _machine);
        if (Replica.IsRunning) _events?.OnPublished();
        if (Replica.IsRunning) _machineChecker.Rollout?.OnPublished(_node, (ICatalogService)_machine, Replica.IsProvisional);
        _hasChanged = false;
    }

    public void OnRestoring(long appliedIndex) => (_applied, _published, _restores) = (appliedIndex, appliedIndex, 0);

    public void OnSnapshotRestored()
    {
        if (Replica.IsRunning && _restores != 1)
            throw new ViolationException($"OWN {_node} does not notify its observer exactly once that its state is replaced");
    }

    public void OnEvent(StateMachineEvent emitted)
    {
        if (emitted.Index > _published || emitted.Index < _lastEvent)
            throw new ViolationException($"OWN {_node} delivers an event of entry {emitted.Index} after one of {_lastEvent}, and has published {_published}");
        _lastEvent = emitted.Index;
        _events?.OnDelivered(emitted);
        if (!_hasChanged) return;

        // A watcher must be able to read the effect of an event.
        _machineChecker.OnPublished(_node, _published, _machine);
        _hasChanged = false;
    }

    /// <summary>Called when a snapshot has replaced the state, or at the end of a halt.</summary>
    public void OnRestored()
    {
        _restores++;
        if (_machineChecker.HasVariedForms) Count?.Invoke(Quantity.VariedRestores);
        _events?.Clear();
        if (!IsWitness && Replica.Backlog is not { Count: > 0 }) _machineChecker.OnPublished(_node, Math.Max(_published, _applied), _machine);
    }

    public void OnFailed(long index, Exception failure) => _failure = (index, failure);

    public void OnOutage(string? reason) => (_machine as ThreadedMachine)?.Reader.OnOutage(reason is not null);

    public void OnProgress(long acceptedIndex, long finishedIndex) => (_machine as ThreadedMachine)?.Reader.OnProgress(acceptedIndex, finishedIndex);

    private void Check(in MachineStep step, ReadOnlyMemory<byte> kept, bool isFromReceipt)
    {
        _machineChecker.OnApplying(step, kept);
        if (!Replica.IsRunning && !isFromReceipt) return;
        _hasChanged = true;

        // Such a reply is checked when a caller gets it.
        if (Replica.Backlog is not null && step.Context.Level >= FeatureLevel.Seventh) return;
        if (CustomMachine.In(_machine) is { IsTainted: true })
        {
            _events?.Suspend();
            return;
        }

        IReadOnlyList<StateMachineEvent> events = _machineChecker.OnApplied(_node, step, kept, _failure.Index == step.Index ? _failure.Exception : null);
        if (!isFromReceipt) _events?.Expect(events);
    }
}
