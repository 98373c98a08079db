using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine;

/// <summary>
/// A state machine that is one function over an immutable state. Commands, replies and snapshots are JSON. See docs/guides/state-machines.md.
/// </summary>
/// <typeparam name="TState">Records, immutable collections and plain values, all the way down.</typeparam>
/// <typeparam name="TCommand">Every later version must be able to read it: it stays in the log.</typeparam>
/// <typeparam name="TReply">Less than 32 KiB as JSON.</typeparam>
public abstract class JsonStateMachine<TState, TCommand, TReply> : IVersionedStateMachine, IJsonStateMachine, IDescribedStateMachine, IServiceHolder
{
    /// <summary>Begins the reply to a command that has failed. No JSON does.</summary>
    private const byte Failed = (byte)'!';

    private readonly ServiceState<TState> _service;
    private readonly JsonFormat<TCommand> _commandJson;
    private readonly JsonFormat<TReply> _replyJson;
    private readonly Func<TState, TCommand, ApplyContext, (TState, byte[])> _handler;

    /// <param name="initial">The state before the first command; the same on every node.</param>
    /// <param name="json">How the three types are written, such as the options of a source-generated context; null: by reflection.</param>
    /// <exception cref="NotSupportedException">A part of the state can be changed in place, or would be missing from a snapshot.</exception>
    protected JsonStateMachine(TState initial, JsonSerializerOptions? json = null)
        : this(initial, version: 0, json)
    {
    }

    /// <param name="initial">The state before the first command; the same on every node.</param>
    /// <param name="version">Of this code, from 1; 0: none is declared. See docs/guides/releases.md.</param>
    /// <param name="json">How the three types are written, such as the options of a source-generated context; null: by reflection.</param>
    /// <exception cref="NotSupportedException">A part of the state can be changed in place, or would be missing from a snapshot.</exception>
    protected JsonStateMachine(TState initial, int version, JsonSerializerOptions? json = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(version);
        DeclaredVersion = version;
        var rules = new JsonRules(new JsonWarnings(), IsStrict: version > 0);
        _service = new ServiceState<TState>(initial, json, rules);
        _commandJson = new JsonFormat<TCommand>(json, rules);
        _replyJson = new JsonFormat<TReply>(json, _service.Format.Rules);
        _handler = ApplyAndWriteReply;
        _service.Unnamed = new CommandType("", new MessageFormat<TCommand>(_commandJson, json), new MessageFormat<TReply>(_replyJson, json),
            (ReadOnlySpan<byte> command, in ApplyContext context) =>
                _service.Run(context, _commandJson.Read(command, "The command of a timer", context.Level), _handler));
    }

    /// <summary>The newest published state of this node. Any thread.</summary>
    public TState State => _service.State;

    /// <summary>0: none is declared.</summary>
    internal int DeclaredVersion { get; }

    int IVersionedStateMachine.Version => DeclaredVersion;

    Vocabulary IDescribedStateMachine.Commands => field ??= new Vocabulary(_commandJson.First);

    uint IDescribedStateMachine.Shape => _service.Shape;

    /// <summary>It covers timers and stored events. The state is compared by its snapshot.</summary>
    [SuppressMessage("Design", "CA1033", Justification = "A derived class of an earlier release may have a member of this name.")]
    ulong IStateMachine.StateDigest => _service.Applied.Digest;

    ServiceCore IServiceHolder.Service => _service;

    /// <inheritdoc cref="IJsonStateMachine.Level"/>
    internal FeatureLevel Level { get; set; } = FeatureLevel.Second;

    bool IJsonStateMachine.HasOwnHook =>
        new Func<TState, int, ApplyContext, TState>(OnVersionRaised).Method.DeclaringType != typeof(JsonStateMachine<TState, TCommand, TReply>);

    FeatureLevel IJsonStateMachine.Level { set => Level = value; }

    /// <summary>Bytes of a piece of its snapshots.</summary>
    internal int PieceBytes { get; init; } = 64 << 10;

    /// <summary>A command as it enters the log: its JSON, and the CRC-32C of that. Any thread.</summary>
    /// <exception cref="NotSupportedException">It would not be applied as it is given. The message names the member.</exception>
    public byte[] Encode(TCommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        byte[] json = _commandJson.WriteCommand(command, Level);
        byte[] bytes = [.. json, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(json.Length), Crc32C.Compute(json));
        return bytes;
    }

    /// <summary>Reads the reply to a command. Any thread.</summary>
    /// <param name="bytes">As they were written.</param>
    /// <param name="failure">The name of the exception that the command has thrown; null: it has been applied.</param>
    public TReply? DecodeReply(ReadOnlySpan<byte> bytes, out string? failure)
    {
        failure = bytes is [Failed, ..] ? Encoding.UTF8.GetString(bytes[1..]) : null;
        return failure is null ? _replyJson.ReadReply(bytes) : default;
    }

    /// <inheritdoc/>
    public bool CanApply(ReadOnlySpan<byte> command)
    {
        try
        {
            return IsWhole(command) && Decode(command) is not null && _commandJson.IsReadableAt(Level, command[..^sizeof(uint)]);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    /// <exception cref="InvalidDataException">Another version of the application has written the command, and this one cannot read it (U1).</exception>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (!IsWhole(command))
        {
            reply.Write([Failed, .. "FormatException"u8]);
            return;
        }

        CommandOutcome outcome = _service.Run(context with { HasSender = true }, Decode(command, context.Level), _handler);

        // Nodes compare their replies, and the text of an exception may differ between two versions of .NET.
        reply.Write(outcome.Failure is { } failure ? [Failed, .. Encoding.UTF8.GetBytes(failure.GetType().Name)] : outcome.Reply);
    }

    /// <inheritdoc/>
    public void Publish(long appliedIndex) => _service.Publish();

    /// <inheritdoc/>
    public IStateCapture Capture() => _service.Capture(PieceBytes, Level);

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => _service.BeginRestore();

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex) => _service.Restore(restore);

    /// <inheritdoc/>
    public ulong ComputeDigest() => _service.ComputeDigest();

    void IVersionedStateMachine.OnVersionRaised(int previousVersion, in ApplyContext context) => _service.OnVersionRaised(previousVersion, context, OnVersionRaised);

    bool IStateMachine.Shrinks(ReadOnlySpan<byte> command) => IsWhole(command) && Shrinks(Decode(command));

    MemberDefaults IDescribedStateMachine.FindDefaults() => new(_service.Format.First, _service);

    internal TCommand Decode(ReadOnlySpan<byte> command, FeatureLevel? level = null) =>
        _commandJson.Read(command[..^sizeof(uint)], "A command in the log", level ?? Level);

    /// <summary>
    /// Computes the next state and the reply, from the arguments alone. It runs on the loop thread of every node, and again after a restart. If it throws, the
    /// state stays as it was and the proposer gets an error.
    /// </summary>
    protected abstract (TState State, TReply Reply) Apply(TState state, TCommand command, ApplyContext context);

    /// <summary>
    /// Changes the state when the cluster's version is raised, on every node at the same entry. It never runs for the version with which a cluster
    /// began. If it throws, the state machine halts.
    /// </summary>
    /// <param name="state">As the previous version has left it.</param>
    /// <param name="previousVersion">The cluster's version until now. A raise may pass several versions at once.</param>
    /// <param name="context">Has the new version.</param>
    protected virtual TState OnVersionRaised(TState state, int previousVersion, ApplyContext context) => state;

    /// <inheritdoc cref="IStateMachine.Shrinks"/>
    protected virtual bool Shrinks(TCommand command) => false;

    /// <summary>The checksum tells garbage, which is answered, from a command of another version, which must not be skipped.</summary>
    private static bool IsWhole(ReadOnlySpan<byte> command) =>
        command.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32LittleEndian(command[^sizeof(uint)..]) == Crc32C.Compute(command[..^sizeof(uint)]);

    private (TState State, byte[] Reply) ApplyAndWriteReply(TState state, TCommand command, ApplyContext context)
    {
        (TState next, TReply reply) = Apply(state, command, context);
        return (next, _replyJson.WriteReply(reply, context.Level, isStrict: context.Version > 0));
    }
}
