using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// An application's state machine in a <see cref="StateMachineSet"/>. Before its first command, it leaves no trace in digests and snapshots, so it can be
/// deployed to nodes one at a time (U2).
/// </summary>
/// <param name="name">See <see cref="MachineName.ToPrefix"/>.</param>
/// <param name="machine">The state machine, in its initial state.</param>
/// <param name="observer">The observer, or null to discard events.</param>
internal sealed class NamedStateMachine(string name, IStateMachine machine, IStateMachineObserver? observer = null)
{
    /// <summary>The maximum size of a reply, in bytes. Every node keeps a session's replies in memory and in its snapshots.</summary>
    public const int ReplyBytesMax = 32 << 10;

    /// <summary>The maximum size of an initial state that is announced, and therefore stored in the log.</summary>
    private const int AnnouncedBytesMax = 16 << 10;

    private const int InitialBytesMax = 1 << 20;
    private const int FailureLengthMax = 1000;

    // The first byte of a reply that a session keeps.
    private const byte Whole = 1;
    private const byte Deferred = 2;
    private const byte WithFailure = 3;

    private readonly EventBuffer? _events = observer is null ? null : new EventBuffer(observer);
    private readonly CommandScope _scope = new(service: null);
    private readonly BatchRunner _batches = new(machine);
    private readonly StoredTypes? _types = (machine as IDescribedStateMachine)?.Types;
    private readonly ICallObserver? _calls = observer as ICallObserver;
    private ArrayBufferWriter<byte> _reply = new();

    /// <summary>
    /// The pieces of the state before the first command, or null if they have not been kept. If keeping them failed, the next field has the reason.
    /// </summary>
    private List<byte[]>? _initial;
    private string? _initialNotKeptReason;
    private bool _isUsed;

    /// <summary>Whether a command or a restore has reached the instance, so that its state may no longer be the initial one.</summary>
    private bool _isTouched;

    internal string Name => name;

    internal byte[] Prefix { get; } = MachineName.ToPrefix(name);

    internal IStateMachine Machine => machine;

    /// <summary>The state machine's service, or null if it is a custom <see cref="IStateMachine"/>.</summary>
    internal ServiceCore? Service { get; } = ServiceCore.Adopt(machine);

    /// <summary>The durable state, or null unless the state machine is an <see cref="IDurableStateMachine"/> that has been given directories.</summary>
    internal DurableState? Durable { get; private set; }

    /// <summary>The state machine as a replicated database, or null if it is another kind of state machine.</summary>
    internal IDatabaseStateMachine? Database { get; } = machine as IDatabaseStateMachine;

    /// <summary>The state machine as a user of its write lock, or null if it is none.</summary>
    internal IWriteLockObserver? LockObserver { get; } = machine as IWriteLockObserver;

    /// <summary>The state machine as one that can have its own thread, or null if it cannot.</summary>
    internal IThreadedStateMachine? Threaded { get; } = machine as IThreadedStateMachine;

    /// <summary>A description of <see cref="Replica.Backlog"/> that is at most one heartbeat interval old. Any thread may read it.</summary>
    internal BacklogStatus PublishedBacklog { get; set; } = BacklogStatus.Empty;

    /// <summary>A copy of <see cref="Replica.Schema"/> that is at most one heartbeat interval old. Any thread may read it.</summary>
    internal SchemaStatus? PublishedSchema { get; set; }

    /// <summary>The declared version, or 0 if none is declared.</summary>
    internal int Version { get; } = (machine as IVersionedStateMachine)?.Version ?? 0;

    /// <summary>
    /// Identifies the compiled code, or is 0 if it is not identified, as in a tool that compares two releases. Equal builds give a command the same effect, and
    /// different builds may not. The host sets it.
    /// </summary>
    internal ulong Build { get; init; }

    /// <summary>
    /// Identifies the format in which the code writes its state: see <see cref="CheckResult.Shape"/>. It is 0 for a custom state machine without a
    /// version, so that its state is never compared, because one that has already been released may write equal states as different pieces.
    /// </summary>
    internal uint Shape => (machine as IDescribedStateMachine)?.Shape ?? (uint)Version;

    /// <inheritdoc cref="StoredTypes.Problem"/>
    internal string? HotReloadProblem => _types?.Problem;

    internal Vocabulary? Commands => (machine as IDescribedStateMachine)?.Commands;

    /// <summary>
    /// The defaults of the stored members, or null if this is a custom <see cref="IStateMachine"/> or <see cref="Describe"/> has not been called yet.
    /// </summary>
    internal MemberDefaults? Defaults { get; private set; }

    /// <summary>The size in bytes of the state, including timers and events, when it was last saved, hashed or restored. Any thread may read it.</summary>
    internal long Bytes { get; set; }

    /// <summary>
    /// The pieces of the state before the first command. For a JSON state machine, an empty restore produces that state, but a custom state machine has no such
    /// fallback (U5).
    /// </summary>
    /// <exception cref="InvalidOperationException">The initial state has not been kept.</exception>
    internal IReadOnlyList<byte[]> InitialPieces => _initial ?? (machine is IDescribedStateMachine ? [] : throw new InvalidOperationException(
        $"The engine has no copy of the initial state, because {_initialNotKeptReason}. Restart this node: a new instance has that state."));

    /// <summary>Whether the engine has no copy of the initial state, but the instance itself is still in that state.</summary>
    internal bool IsOnlyInitialState => _initial is null && machine is not IDescribedStateMachine && !_isTouched;

    /// <summary>Whether the published state contains the effect of a command.</summary>
    internal bool IsInSnapshots { get; private set; }

    internal ulong StateDigest => _isUsed ? machine.StateDigest : 0;

    /// <summary>The exception that the last command threw, or null if it threw none or was replayed after a halt.</summary>
    internal Exception? Failure => _events?.Failure;

    /// <summary>The message of the exception that the last command threw, or null if it threw none.</summary>
    private byte[]? FailureText =>
        _events?.Failure?.Message is { } message ? Encoding.UTF8.GetBytes(message[..Math.Min(message.Length, FailureLengthMax)]) : null;

    /// <summary>
    /// Extracts the state machine's own reply from the reply that a session returns. Returns false if there is no reply, or if it was too long.
    /// </summary>
    public static bool TryReadReply(ReadOnlyMemory<byte> kept, out ReadOnlyMemory<byte> reply)
    {
        reply = kept.Span is [WithFailure, _, _, ..] ? kept[(3 + LengthOfFailure(kept.Span))..] : kept.IsEmpty ? default : kept[1..];
        return kept.Span is [Whole, ..] or [WithFailure, _, _, ..];
    }

    /// <summary>Returns the message of the exception that a command threw, or null if it is not known.</summary>
    /// <param name="reply">The reply that <see cref="TryReadReply"/> extracted from a complete array. The message precedes the reply in that array.</param>
    internal static string? FailureBefore(ReadOnlyMemory<byte> reply) =>
        MemoryMarshal.TryGetArray(reply, out ArraySegment<byte> part) && part.Array is [WithFailure, _, _, ..] kept && part.Offset == 3 + LengthOfFailure(kept)
            ? Encoding.UTF8.GetString(kept, 3, part.Offset - 3)
            : null;

    /// <summary>Returns the reason why a committed command has no reply yet, or null if it has been applied.</summary>
    internal static string? DeferralOf(ReadOnlySpan<byte> kept) => kept is [Deferred, ..] ? Encoding.UTF8.GetString(kept[1..]) : null;

    internal static void WriteDeferred(IBufferWriter<byte> kept, StepKind kind, long index, string outage)
    {
        byte[] text = Encoding.UTF8.GetBytes($"The command is entry {index} of the log, and takes effect unless it is skipped. {outage}");
        if (kind == StepKind.Service) ServiceReply.Write(kept, ServiceStatus.Deferred, text);
        else kept.Write([Deferred, .. text]);
    }

    /// <summary>Returns the reply to a command that has not reached its database, in the form in which a session keeps it.</summary>
    internal static byte[] EngineReply(EngineRejection rejection, long index) =>
        [Whole, .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"!{(char)rejection} {index} "))];

    /// <summary>Writes a reply that a durable state machine's files have recorded, in the form in which a session keeps it.</summary>
    internal static void WriteRecorded(IBufferWriter<byte> kept, in RecordedStep step)
    {
        if (step.Reply is not { } reply) return;
        kept.Write([Whole]);
        kept.Write(reply.Span);
    }

    /// <summary>Makes an <see cref="IDurableStateMachine"/> keep its state in directories. Call it before the first command or restore.</summary>
    internal NamedStateMachine WithDirectories(IStateDirectories directories)
    {
        if (machine is IDurableStateMachine durable) Durable = new DurableState(durable, directories, _calls);
        return this;
    }

    /// <summary>Returns the description of the state machine that this node announces. Call it before the first command or restore.</summary>
    internal MachineCode Describe()
    {
        if (Version > 0 || machine is not IDescribedStateMachine) KeepInitial();
        Defaults = (machine as IDescribedStateMachine)?.FindDefaults() ?? (Database is null ? null : new(Database.CommandContracts));
        List<byte[]> initial = Version > 0 && _initial?.Sum(piece => piece.Length) <= AnnouncedBytesMax ? [.. _initial] : [];
        return new MachineCode(Version, [.. (Commands?.Words ?? []).Select(Vocabulary.HashOf).Distinct().Order()], initial);
    }

    /// <summary>
    /// Returns the shape of the state without the optional members that at least one of the given releases does not declare, or null if there is no such shape.
    /// </summary>
    internal EarlierShape? ShapeBefore(List<MachineCode> programs) => machine is IDescribedStateMachine described && Defaults is { } defaults
        ? described.ShapeWithout(defaults.NewInState(path => programs.TrueForAll(program => program.Defaults.ContainsKey(path))))
        : null;

    /// <summary>Copies the initial state before anything changes it, for a replica that has to start over before its first snapshot.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "A state that cannot be saved halts the state machine at its first snapshot.")]
    private void KeepInitial()
    {
        if (_isTouched) return;
        try
        {
            List<byte[]> pieces = [];
            var piece = new ArrayBufferWriter<byte>();
            using IStateCapture capture = Capture();
            for (long bytes = 0; capture.WriteNext(piece); piece.ResetWrittenCount())
            {
                // A durable state machine cannot do without the copy, from which its first directory is filled.
                if ((bytes += piece.WrittenCount + 1) > InitialBytesMax && machine is not IDurableStateMachine)
                {
                    _initialNotKeptReason = $"it has more than {InitialBytesMax >> 20} MiB";
                    return;
                }

                pieces.Add(piece.WrittenSpan.ToArray());
            }

            _initial = pieces;
        }
        catch (Exception failure)
        {
            _initialNotKeptReason = $"its capture has failed ({MachineFault.Quote(failure)})";
        }
    }

    /// <param name="layout">The layout of another release, in which case the pieces are only for hashing, or null for this release's own.</param>
    internal IStateCapture Capture(StateLayout? layout = null)
    {
        using IDisposable? call = _calls?.Enter(nameof(IStateMachine.Capture));
        return Track(layout is null ? machine.Capture() : ((IDescribedStateMachine)machine).CaptureAs(layout));
    }

    /// <inheritdoc cref="IThreadedStateMachine.Capture"/>
    internal IStateCapture CaptureDuringBatch(out long receipt) => Track(Threaded!.Capture(out receipt));

    /// <summary>Begins a restore. Thread-safe.</summary>
    internal IStateRestore BeginRestore()
    {
        using IDisposable? call = _calls?.Enter(nameof(IStateMachine.BeginRestore));
        return Durable?.BeginRestore() ?? machine.BeginRestore() ?? throw new InvalidOperationException("BeginRestore has returned null.");
    }

    /// <summary>Passes a piece to a restore. It can be called on any thread.</summary>
    internal void Read(IStateRestore restore, ReadOnlySpan<byte> piece)
    {
        using (_calls?.Enter("The restore's Read")) restore.Read(piece);
    }

    internal void DisposeMachine()
    {
        using (_calls?.Enter(nameof(IDisposable.Dispose))) (machine as IDisposable)?.Dispose();
    }

    /// <summary>Returns whether a failure to save the state would recur. A custom state machine may abandon a snapshot for a transient reason.</summary>
    internal bool IsPermanent(Exception failure) =>
        failure is not OutOfMemoryException && (failure is not CaptureFailedException || machine is IDescribedStateMachine);

    /// <summary>Returns whether the state machine can apply a command. If the application's check throws, the command is rejected.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "An exception in application code must not stop the node.")]
    internal bool CanApply(ReadOnlySpan<byte> command, out int version)
    {
        version = 0;
        try
        {
            if (!machine.CanApply(command)) return false;
            version = (machine as IVersionedStateMachine)?.VersionOf(command) ?? 0;
            return true;
        }
        catch (Exception)
        {
            return false;
        }
    }

    /// <summary>Returns the reason why the body of a <see cref="ServiceCommand"/> can never be applied, or null if it can.</summary>
    internal Rejection? RejectionOfService(ReadOnlyMemory<byte> body) => ServiceCommand.TryRead(body) switch
    {
        ServiceCommand.Call call => RejectionOfName(call) ?? Service!.RejectionOfJson(call),
        ServiceCommand entry and (ServiceCommand.EndCall or ServiceCommand.Resolve { IsRetry: true })
            when Service?.Applied.KeptFor(entry, default) is { } kept && Service.FindReasonCannotRun(kept) is { } obstacle =>
            new(CommandStatus.Malformed, RejectionCause.UnfitJson) { Subject = obstacle },
        not null when Service is not null => null,
        _ => Rejection.Unreadable with { Machine = Name },
    };

    /// <summary>
    /// Returns a rejection if a call names an unknown service or message, and otherwise null. A service that exposes nothing appears to a remote caller not to
    /// exist.
    /// </summary>
    internal Rejection? RejectionOfName(ServiceCommand.Call call) => Service switch
    {
        null => Rejection.UnknownService(Name),
        _ when Service.RejectionOfName(call) is { } unknown => call.IsRemote && !Service.Messages.IsAnyExposed ? Rejection.UnknownService(Name) : unknown,
        _ => null,
    };

    /// <summary>Returns whether the application declares that a command does not grow the state.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "An exception in application code must not stop the node.")]
    internal bool Shrinks(ClassifiedCommand command)
    {
        try
        {
            return command.Kind switch
            {
                CommandKind.Batch => BatchChecks.Shrinks(machine, command.Body),
                CommandKind.Service => command.ReadServiceCommand() is ServiceCommand.Call call && Service?.Messages.Find(call.Message)?.IsShrinking == true,
                _ => machine.Shrinks(command.Body),
            };
        }
        catch (Exception)
        {
            return false;
        }
    }

    internal ulong ComputeDigest() => _isUsed ? machine.ComputeDigest() : 0;

    /// <param name="step">A command, a batch, or an entry for a service.</param>
    /// <param name="isReplay">Whether the step is being replayed, in which case no events are emitted.</param>
    /// <returns>The state machine's reply, valid until <see cref="WriteReply"/>.</returns>
    internal ReadOnlySpan<byte> Apply(in MachineStep step, bool isReplay)
    {
        MoveIntoDirectory(step.Index - 1);
        using IDisposable? call = _calls?.Enter(nameof(IStateMachine.Apply), step.Index);
        _isUsed = _isTouched = true;
        _reply.ResetWrittenCount();
        _events?.OnApplying();
        ApplyContext context = ContextOf(step, isReplay);
        if (step.Kind == StepKind.Command) machine.Apply(context, step.Bytes.Span, _reply);
        else if (step.IsBatch) _batches.Apply(context, step.Bytes.Span, _reply);
        else (Service ?? throw new InvalidDataException($"The entry is for a service, and {machine.GetType().Name} is none."))
            .Apply(context, step.Bytes, _reply);
        return _reply.WrittenSpan;
    }

    /// <inheritdoc cref="BatchRunner.TakeFailedPosition"/>
    internal int? TakeFailedBatchPosition() => _batches.TakeFailedPosition();

    /// <summary>Calls the application's hook for a version upgrade.</summary>
    internal void OnVersionRaised(in MachineStep step, bool isReplay)
    {
        MoveIntoDirectory(step.Index - 1);
        using IDisposable? call = _calls?.Enter(nameof(IVersionedStateMachine.OnVersionRaised), step.Index);
        _isUsed = _isTouched = true;
        (machine as IVersionedStateMachine)?.OnVersionRaised(step.PreviousVersion, ContextOf(step, isReplay));
    }

    /// <summary>Writes the last reply as <see cref="WriteReply"/> does, but for a service's entry.</summary>
    internal void WriteServiceReply(IBufferWriter<byte>? kept)
    {
        kept?.Write(_reply.WrittenSpan);
        if (FailureText is { } text) kept?.Write([.. ": "u8, .. text]);
    }

    /// <summary>
    /// Writes the last reply in the form in which a session keeps it. The message of a failure is not compared between nodes, so it is stored separately from
    /// the reply.
    /// </summary>
    internal void WriteReply(IBufferWriter<byte>? kept, bool withFailure)
    {
        if (_reply.WrittenCount > ReplyBytesMax)
        {
            _reply = new ArrayBufferWriter<byte>();
            return;
        }

        if (kept is null) return;
        if (withFailure && FailureText is { } text) kept.Write([WithFailure, (byte)text.Length, (byte)(text.Length >> 8), .. text]);
        else kept.Write([Whole]);
        kept.Write(_reply.WrittenSpan);
    }

    internal void Publish(long appliedIndex)
    {
        using IDisposable? call = _calls?.Enter(nameof(IStateMachine.Publish), appliedIndex);
        if (Durable?.TryPublish(appliedIndex) != true) machine.Publish(appliedIndex);
        IsInSnapshots = _isUsed;
    }

    internal void FlushEvents() => _events?.Flush();

    /// <summary>Starts from the initial state that is recorded in the log, if that differs from this application's initial state.</summary>
    internal void Begin(List<byte[]> pieces, long appliedIndex)
    {
        bool isOwnInitial = pieces.Count == _initial?.Count && pieces.Zip(_initial).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second));
        if (!isOwnInitial) Restore(BuildState(pieces), appliedIndex);
    }

    /// <param name="restore">The state to restore, or null for the initial state.</param>
    /// <param name="appliedIndex">The last index of the snapshot.</param>
    internal void Restore(IStateRestore? restore, long appliedIndex)
    {
        using IDisposable? call = _calls?.Enter(nameof(IStateMachine.Restore), appliedIndex);
        _isTouched |= restore is not null;
        if (!_isTouched) machine.Publish(appliedIndex);
        else if (Durable is { } durable) durable.Restore(restore ?? BuildState(InitialPieces), appliedIndex);
        else machine.Restore(restore ?? BuildState(InitialPieces), appliedIndex);
        IsInSnapshots = _isUsed = restore is not null;
    }

    /// <inheritdoc cref="DurableState.Open"/>
    internal long Open(StateReference reference, bool isAdopted)
    {
        DurableState durable = Durable
            ?? throw new InvalidOperationException($"The state is in a directory, but the code does not implement {nameof(IDurableStateMachine)}.");
        IsInSnapshots = _isUsed = _isTouched = true;
        return durable.Open(reference, isAdopted);
    }

    /// <returns>The exception that the application's code threw, or null if the state has been restored.</returns>
    [SuppressMessage("Design", "CA1031", Justification = "An exception in application code must not stop the node.")]
    internal Exception? TryRestore(IStateRestore? restore, long appliedIndex)
    {
        try
        {
            Restore(restore, appliedIndex);
            return null;
        }
        catch (Exception failure)
        {
            return failure;
        }
    }

    /// <summary>
    /// Discards the buffered events, and notifies the observer that the state has been replaced. The events of the commands in the new state are not delivered.
    /// </summary>
    internal void OnReplaced()
    {
        _events?.Drop();
        observer?.OnRestored();
    }

    internal void OnOutage(string? reason) => (observer as IOutageObserver)?.OnOutage(reason);

    internal void OnProgress(long acceptedIndex, long finishedIndex) => (observer as IBacklogObserver)?.OnProgress(acceptedIndex, finishedIndex);

    /// <summary>A durable state machine gets its first directory with its first command, so that an unused one leaves no trace (U2).</summary>
    internal void MoveIntoDirectory(long appliedIndex)
    {
        if (Durable is not { IsOpen: false }) return;
        List<byte[]> initial = _initial ?? throw new InvalidOperationException($"The initial state cannot be stored, because {_initialNotKeptReason}.");
        Restore(BuildState(initial), appliedIndex);
    }

    private IStateCapture Track(IStateCapture state)
    {
        var capture = new CheckedCapture(state, Prefix.Length, _calls);
        return Durable?.Directories.Track(capture) ?? capture;
    }

    private IStateRestore BuildState(IReadOnlyList<byte[]> pieces)
    {
        IStateRestore restore = BeginRestore();
        try
        {
            foreach (byte[] piece in pieces) restore.Read(piece);
            return restore;
        }
        catch
        {
            Quietly.Dispose(restore);
            throw;
        }
    }

    private ApplyContext ContextOf(in MachineStep step, bool isReplay) =>
        step.Context with { Events = isReplay ? null : _events, Scope = _scope.Begin(ServiceData.Blank) };

    private static int LengthOfFailure(ReadOnlySpan<byte> kept) => Math.Min(BinaryPrimitives.ReadUInt16LittleEndian(kept[1..]), kept.Length - 3);
}
