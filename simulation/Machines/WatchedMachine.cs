using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines;

/// <summary>
/// A node's store and the application's state machines, in the production <see cref="StateMachineSet"/>. Every command reaches the set unchanged. This class
/// only adds the time that the run has skipped, and shows each result to a <see cref="WatchedReplica"/>.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Simulated state machines hold only memory.")]
internal sealed class WatchedMachine : IStateMachine, IMachineSetHolder
{
    private readonly StateMachineChecker _machineChecker;
    private readonly IStateMachine _store;
    private readonly WatchedReplica[] _watched;
    private long _published;

    public WatchedMachine(NodeId node, IStateMachine store, StateMachineChecker machineChecker, params WatchedReplica[] watched)
        : this(node, store, machineChecker, [.. watched.Select(replica => replica.Code), .. UncheckedPartnerOf(machineChecker)], watched)
    {
    }

    private WatchedMachine(NodeId node, IStateMachine store, StateMachineChecker machineChecker, NamedStateMachine[] machines, WatchedReplica[] watched)
    {
        (_store, _machineChecker, _watched) = (store, machineChecker, watched);

        // Every second node has an additional state machine, which is never used (U2).
        Set = new StateMachineSet(store, node.Value % 2 == 0 ? [.. machines, new NamedStateMachine("unused", new Ledger())] : machines);
        foreach (WatchedReplica replica in watched) replica.Set = Set;
    }

    public ulong StateDigest => Set.StateDigest;

    public StateMachineSet Set { get; }

    public TimeSpan? SkippedTime => _watched.Length > 0 && !_machineChecker.MayRunTimersAndCalls ? null : _machineChecker.Clock.SkippedBefore(_published + 1);

    /// <summary>Returns the state machines without checks, for a tool that works on entries which need not be committed.</summary>
    public static IStateMachine Unwatched(
        IStateMachine store, StateMachineChecker? machineChecker, Func<StateMachineChecker, IStateMachineObserver, NamedStateMachine>? create = null)
    {
        if (machineChecker is null) return store;
        create ??= static (each, observer) => new NamedStateMachine(each.Name, each.Create(), observer);
        IEnumerable<NamedStateMachine> machines = machineChecker.All.Select(each => create(each, new SilentObserver()));
        return new WatchedMachine(new NodeId(1), store, machineChecker, [.. machines, .. UncheckedPartnerOf(machineChecker)], []);
    }

    /// <summary>Like <see cref="Unwatched"/>, but for a tool that lacks the application's code, as the standalone server does.</summary>
    public static IStateMachine WithoutCode(IStateMachine store, StateMachineChecker machineChecker) =>
        new WatchedMachine(new NodeId(1), store, machineChecker, [new NamedStateMachine("other", new Ledger())], []);

    public bool CanApply(ReadOnlySpan<byte> command) => Set.CanApply(command);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        foreach (WatchedReplica replica in _watched) replica.OnEntry(context.Index);
        ReadOnlySpan<byte> named = command;
        StepKind kind = context.Level >= FeatureLevel.Fourth && ServiceCommand.TryFind(command, out named) ? StepKind.Service : StepKind.Command;
        var control = MachineControl.TryRead(command) as MachineControl.OfMachine;
        string? name = control?.Name ?? MachineName.Of(named);
        WatchedReplica? target = name is null ? null : Array.Find(_watched, replica => replica.Code.Name == name);
        if (control is MachineControl.Adopt adopt) target?.OnAdopting(adopt.Node);

        if (control is not (null or MachineControl.Raise) && target is not null) target.ApplyControl(control, context, command, reply);
        else if (control is not (null or MachineControl.Raise)) Set.Apply(context, command, reply);
        else if (target is null) Set.Apply(name == MachineDefinition.Name ? _machineChecker.Clock.Shift(context) : context, command, reply);
        else if (control is null) target.Apply(kind, context, command, NamePrefix.After(named).ToArray(), reply);
        else target.Raise(context, command, reply);
    }

    public void Publish(long appliedIndex)
    {
        foreach (WatchedReplica replica in _watched) replica.OnPublishing(appliedIndex);
        Set.Publish(_published = appliedIndex);
        Set.TimeAhead = _machineChecker.Clock.SkippedBefore(appliedIndex + 1);
        foreach (WatchedReplica replica in _watched) replica.OnPublished();
    }

    public IStateCapture Capture() => Set.Capture();

    public IStateCapture CaptureFor(CapturePurpose purpose) => ICapturesForPurpose.Capture(Set, purpose);

    public IStateRestore BeginRestore() => Set.BeginRestore();

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        foreach (WatchedReplica replica in _watched) replica.OnRestoring(appliedIndex);
        Set.Restore(restore, _published = appliedIndex);
        foreach (WatchedReplica replica in _watched) replica.OnSnapshotRestored();
    }

    /// <summary>
    /// A halted replica has an outdated state, so in a run that allows halts only <see cref="StateMachineChecker"/> compares the state machines.
    /// </summary>
    public ulong ComputeDigest() => _machineChecker.MayHalt && _watched.Length > 0 ? _store.ComputeDigest() : Set.ComputeDigest();

    private static NamedStateMachine[] UncheckedPartnerOf(StateMachineChecker machineChecker) =>
        machineChecker.Own.CreatePartner is { } create ? [new NamedStateMachine(MachineDefinition.PartnerName, create())] : [];

    /// <summary>A session keeps the message of a command's exception only if the state machine has an observer, as it does on every node.</summary>
    private sealed class SilentObserver : IStateMachineObserver
    {
        public void OnEvent(StateMachineEvent emitted)
        {
        }

        public void OnRestored()
        {
        }

        public void OnFailed(long index, Exception failure)
        {
        }
    }
}
