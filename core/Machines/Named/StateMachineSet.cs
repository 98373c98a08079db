using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>A state machine that is a <see cref="StateMachineSet"/>, or wraps one.</summary>
internal interface IMachineSetHolder : IStoreHolder
{
    StateMachineSet Set { get; }

    IStore? IStoreHolder.Store => ((IStoreHolder)Set).Store;

    /// <summary>
    /// The time that the holder adds to the next entry's time before the set sees it, or null if nothing should become due for now. Only the simulator uses it.
    /// </summary>
    TimeSpan? SkippedTime => TimeSpan.Zero;
}

/// <summary>
/// Combines the key-value store and any number of named state machines over one log. A command goes to the state machine that it names, and is never silently
/// skipped (U1). From feature level 0.2, a state machine that cannot apply a command halts without affecting the others. Below that level, the node stops.
/// </summary>
internal sealed partial class StateMachineSet : IStateMachine, IMachineSetHolder, IStoreHolder, IDisposable
{
    private readonly IStateMachine? _store;
    private readonly NamedStateMachine[] _named;
    private readonly List<MachineStep> _steps = [];
    private readonly List<NodeEvent> _events = [];
    private readonly Dictionary<(NodeId Member, string Name), long> _buildIndexes = [];
    private Replica[] _replicas;
    private FeatureLevel _level;
    private long _restoredIndex;

    /// <summary>The entries by which the log had recorded this process's startup, if it has, and the last change of the members.</summary>
    private (long? Startup, long Members) _disturbances;

    /// <param name="store">The store, which receives the commands that have no name, or null if there is no store.</param>
    /// <param name="machines">The named state machines, in any order. Their names must be distinct. The set disposes of them and of the store.</param>
    public StateMachineSet(IStateMachine? store, params IEnumerable<NamedStateMachine> machines)
    {
        _store = store;
        _named = [.. machines.OrderBy(named => named.Name, StringComparer.Ordinal)];
        _replicas = [.. _named.Select(named => new Replica(named.Name, named, this))];
        foreach (NamedStateMachine named in _named) LocalMachines[named.Name] = named.Describe();
    }

    /// <inheritdoc/>
    /// <remarks>From feature level 0.2, this is only the store's digest, because each named state machine is compared separately.</remarks>
    public ulong StateDigest
    {
        get
        {
            ulong sum = _store?.StateDigest ?? 0;
            if (IsIsolating) return sum;
            foreach (NamedStateMachine named in _named) sum += named.StateDigest;
            return sum;
        }
    }

    StateMachineSet IMachineSetHolder.Set => this;

    IStore? IStoreHolder.Store => IStoreHolder.StoreIn(_store);

    /// <summary>Whether the log has reached feature level 0.2, so that a fault affects only its own state machine.</summary>
    internal bool IsIsolating { get; private set; }

    /// <summary>The feature level of the newest applied entry.</summary>
    internal FeatureLevel Level => _level;

    /// <summary>The node that the set runs on, or no node if a tool is using the set.</summary>
    internal NodeId Node { get; set; }

    /// <summary>The startup count that this process announces, or null if a tool is using the set.</summary>
    internal uint? Starts { get; set; }

    /// <summary>How long a capture waits for a batch of a database's commands.</summary>
    internal TimeSpan CapturePatience { get; private set; }

    /// <summary>A counter that is incremented whenever the outcome of an accepted command may have become known, or this node unable to learn it.</summary>
    internal int Outcomes { get; set; }

    /// <inheritdoc cref="Nodes.Machines.CodeEdits.Directory"/>
    internal string? DevelopmentDirectory { get; private set; }

    internal MachineRegistry Registry { get; private set; } = new();

    /// <summary>The descriptions of this application's state machines, by name.</summary>
    internal SortedDictionary<string, MachineCode> LocalMachines { get; } = new(StringComparer.Ordinal);

    /// <summary>The replicas of this application's state machines and of all others that the log names, sorted by name.</summary>
    internal ReadOnlySpan<Replica> Replicas => _replicas;

    internal long PublishedIndex { get; private set; }

    /// <summary>Whether the node has begun to stop gracefully, so that it proposes no further commands for its state machines.</summary>
    internal bool IsStopping { get; set; }

    /// <summary>
    /// A term whose leader had lost its majority when it stopped gracefully, or null if there is none. That leader records the term in its last snapshot. It
    /// has committed no later entry, so any build may execute those, unless another leader has served them (<see cref="Replica.UnseenTerm"/>).
    /// </summary>
    internal long? AbandonedTerm { get; set; }

    /// <summary>The time that the simulator has added to the times of the entries that are applied.</summary>
    internal TimeSpan TimeAhead { get; set; }

    /// <summary>Whether something has happened that the node may have to act on.</summary>
    internal bool NeedsAttention { get; set; }

    /// <summary>A counter that is incremented whenever the members' announcements or the cluster's versions may have changed.</summary>
    internal int Changes { get; private set; }

    /// <summary>The payload of the entry that is being applied, so that a journal can keep a command without a copy.</summary>
    internal ReadOnlyMemory<byte> Payload { get; set; }

    /// <inheritdoc/>
    public bool CanApply(ReadOnlySpan<byte> command) => RejectionOf(ClassifiedCommand.Of(command)) is null;

    /// <summary>Returns the reason why this application could never apply a command, or null if it can.</summary>
    internal Rejection? RejectionOf(ClassifiedCommand command)
    {
        if (command.Kind == CommandKind.Store) return _store is null ? new(CommandStatus.Malformed, RejectionCause.NoStore) : null;
        if (command.Kind == CommandKind.Control) return IsIsolating && MachineControl.TryRead(command.Named) is not null ? null : Rejection.Unreadable;
        if (Find(command.Named)?.Code is not { } code)
        {
            bool mayBeRemote = command is { Kind: CommandKind.Service, Body: [] or [(byte)ServiceCommandKind.RemoteCall, ..] };
            return mayBeRemote
                ? Rejection.UnknownService(command.Name)
                : new(CommandStatus.Malformed, RejectionCause.MachineMissing) { Machine = command.Name };
        }

        return command.Kind switch
        {
            CommandKind.Batch => BatchChecks.RejectionOf(code, command.Body),
            CommandKind.Service => code.RejectionOfService(command.Body.ToArray()),
            _ => code.CanApply(command.Body, out _) ? null : Rejection.Unreadable with { Machine = code.Name },
        };
    }

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">The feature level is below 0.2, and the command is for a state machine that this set does not have.</exception>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        // Below this feature level, the store rejects such an entry, as it does in the releases that have no services.
        StepKind kind = context.Rules.HasServices && ServiceCommand.TryFind(command, out command) ? StepKind.Service : StepKind.Command;
        if (_store is not null && !NamePrefix.IsIn(command))
        {
            _store.Apply(context, command, reply);
            return;
        }

        OnLevel(context.Level);
        if (Find(command) is { } replica) ApplyCommand(replica, kind, context, command, reply);
        else if (!IsIsolating || MachineName.Of(command) is not { } name) throw Missing($"Entry {context.Index} is a command for", command);
        else if (NamePrefix.IsValid(name)) ApplyCommand(ReplicaOf(name), kind, context, command, reply);
        else if (kind == StepKind.Command && MachineControl.TryRead(command) is { } control) ApplyControl(control, context, reply);
    }

    /// <inheritdoc/>
    public void Publish(long appliedIndex)
    {
        PublishedIndex = appliedIndex;
        _store?.Publish(appliedIndex);
        foreach (Replica replica in _replicas) replica.Publish(appliedIndex);
        foreach (Replica replica in _replicas)
        {
            if (replica is { IsRunning: true, Backlog: not { IsBusy: true } }) replica.Code?.FlushEvents();
            replica.ReportLock();
        }
    }

    /// <inheritdoc/>
    public ulong ComputeDigest()
    {
        var registry = default(StateHash);
        if (IsIsolating && !Registry.IsBlank) registry.Add(Fields.Write([], Registry.Write));
        return _named.Aggregate((_store?.ComputeDigest() ?? 0) + registry.Value(), (sum, named) => sum + named.ComputeDigest());
    }

    public void Dispose()
    {
        using (_store as IDisposable)
        {
            foreach (Replica replica in _replicas) replica.Backlog?.Close();
            foreach (NamedStateMachine named in _named) named.DisposeMachine();
        }
    }

    internal void OnLevel(FeatureLevel level)
    {
        if (level <= _level) return;
        _level = level;
        foreach (NamedStateMachine named in _named) (named.Machine as IJsonStateMachine)?.Level = level;
        if (EntryRules.Of(level).IsolatesStateMachines) IsIsolating = NeedsAttention = true;
    }

    /// <summary>Gives each <see cref="IThreadedStateMachine"/> that has directories its own thread. Call it before the first command or restore.</summary>
    internal void UseThreads(IBatchPort port, TimeSpan capturePatience)
    {
        CapturePatience = capturePatience;
        foreach (Replica replica in _replicas) replica.UseThread(port);
    }

    /// <summary>Returns whether the members have not changed, and this process has been running, since before an entry was appended.</summary>
    internal bool IsUndisturbedSince(long index) => _disturbances.Startup < index && _disturbances.Members < index;

    /// <param name="membership">The members.</param>
    /// <param name="index">The entry that names them, or the last index of the snapshot that does.</param>
    internal void OnMembers(Membership membership, long index = 0)
    {
        _disturbances.Members = index;
        NoteStartup(index);
        OnLevel(membership.Level);
        Registry.OnMembers(membership);
        Changes++;
    }

    /// <summary>Sets <see cref="DevelopmentDirectory"/>, which changes the advice for a halt.</summary>
    internal void SetDevelopmentDirectory(string? directory)
    {
        if (directory == DevelopmentDirectory) return;
        DevelopmentDirectory = directory;
        foreach (Replica replica in _replicas) replica.ReportOutage();
    }

    /// <summary>Returns a message that says why a replica of this node has halted, and what to do.</summary>
    internal string Describe(string name, MachineFault fault) =>
        DevelopmentDirectory is { } directory ? fault.DescribeForDeveloper(name, Node, directory) : fault.Describe(name, Node);

    /// <summary>Returns the replica that a command or a piece names, or null if there is none.</summary>
    internal Replica? Find(ReadOnlySpan<byte> bytes)
    {
        foreach (Replica replica in _replicas)
        {
            if (bytes.StartsWith(replica.Prefix)) return replica;
        }

        return null;
    }

    internal Replica? Find(string name) => Array.Find(_replicas, replica => replica.Name == name);

    /// <summary>Returns the index at which a member last announced another build of a state machine, or 0 if this process has applied no such entry.</summary>
    internal long BuildIndexOf(NodeId member, string name) => _buildIndexes.GetValueOrDefault((member, name));

    /// <summary>Returns whether an entry belongs to the <see cref="AbandonedTerm"/>, and comes after the snapshot that has recorded that term.</summary>
    internal bool IsAbandoned(in ApplyContext context) => context.Term == AbandonedTerm && context.Index > _restoredIndex;

    internal void QueueEvent(NodeEvent happened) => _events.Add(happened);

    internal void DeliverEvents(Action<NodeEvent> observer)
    {
        // A replica can halt while its snapshot is restored, before the node knows its members and therefore which advice applies.
        foreach (NodeEvent happened in _events)
        {
            observer(happened is MachineHalted { Fault: { } fault } halted
                ? halted with { Reason = Describe(halted.Name, fault), IsAlone = DevelopmentDirectory is not null }
                : happened);
        }

        _events.Clear();
    }

    private Replica ReplicaOf(string name)
    {
        if (Find(name) is { } known) return known;
        var lacking = new Replica(name, code: null, this);
        _replicas = [.. _replicas.Append(lacking).OrderBy(replica => replica.Name, StringComparer.Ordinal)];
        return lacking;
    }

    private void ApplyCommand(Replica replica, StepKind kind, in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        replica.OnEntry();
        if (!replica.Record.IsUsed)
        {
            Changes++;
            MachineStep? begin = Registry.OnFirstCommand(replica.Name, context);
            _ = replica.HaltsForChangedDefault(context.Index);
            if (begin is { } first) replica.Take(first);
        }

        command = command[replica.Prefix.Length..];
        if (MachineRegistry.Admit(replica.Record, context, command) is { } rejection)
        {
            reply.Write(rejection);
            return;
        }

        ReadOnlyMemory<byte> kept = Payload.Span.Overlaps(command, out int offset) ? Payload.Slice(offset, command.Length) : command.ToArray();
        replica.Take(replica.WithBuild(MachineRegistry.OnCommand(replica.Record, kind, context, kept)), reply);
    }

    private void ApplyControl(MachineControl control, in ApplyContext context, IBufferWriter<byte> reply)
    {
        NeedsAttention |= control is not (MachineControl.UseLock or MachineControl.GetReply);
        if (control is MachineControl.Announce or MachineControl.Raise or MachineControl.Report or MachineControl.AcceptEdit or MachineControl.UseBuild)
            Changes++;
        if (control is MachineControl.Announce announce) OnAnnounce(announce, context.Index);
        if (control is not MachineControl.OfMachine ofMachine) return;

        Replica replica = ReplicaOf(ofMachine.Name);
        if (control is MachineControl.GetReply request)
        {
            AcceptedReply.WriteOutcome(reply, replica, request.Position);
            return;
        }

        (bool wasDisputed, long? cancellation) = (replica.Record.Comparison.DisputedIndex > 0, replica.Record.Cancellation?.Id);
        replica.OnEntry();
        _steps.Clear();
        reply.Write(Registry.Apply(ofMachine, context, _steps).ToBytes());
        if (cancellation != replica.Record.Cancellation?.Id) replica.Cancellation.OnChanged();
        if (control is MachineControl.Raise) _ = replica.HaltsForChangedDefault(context.Index);
        foreach (MachineStep step in _steps) replica.Take(replica.WithBuild(step));
        if (wasDisputed == replica.Record.Comparison.DisputedIndex > 0 || !replica.IsRunning) return;
        QueueEvent(wasDisputed ? new MachineResumed(replica.Name, context.Index) : new MachineHalted(replica.Name, replica.Outage!, null));
        replica.ReportOutage();
    }

    private void OnAnnounce(MachineControl.Announce announce, long index)
    {
        int[] known = Array.ConvertAll(_replicas, replica => replica.Record.Code.Defaults.Count);
        foreach ((string name, MachineCode code) in announce.Program.Machines)
        {
            if (code.Build != Registry.CodeOf(announce.Node, name)?.Build) _buildIndexes[(announce.Node, name)] = index;
        }

        Registry.OnAnnounce(announce);
        NoteStartup(index);
        foreach ((Replica replica, int before) in _replicas.Zip(known))
        {
            if (replica.Record.Code.Defaults.Count > before && !replica.HaltsForChangedDefault(index)) replica.HasUnsavedDefaults = true;
        }
    }

    private void NoteStartup(long index)
    {
        if (Starts is { } starts && Registry.Announcements.GetValueOrDefault(Node.Value)?.Starts == starts) _disturbances.Startup ??= index;
    }

    private static InvalidDataException Missing(string what, ReadOnlySpan<byte> bytes) => new(MachineName.Of(bytes) is { } name
        ? $"{what} the state machine \"{name}\", which this program does not have. "
            + "No data is lost: run the application that registers it under that name. "
            + "For backup and recovery, use EmbeddedEngine.SaveDirectoryAsync and EmbeddedEngine.RestoreSnapshotAsync (docs/guides/state-machines.md)."
        : $"{what} the key-value store, which is disabled on this node. No data is lost: set storage.state_machine to \"paged\", \"memory\" or \"faster\".");
}
