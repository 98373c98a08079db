using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine;

/// <summary>
/// A state machine that is one function over an immutable state. Commands, replies and snapshots are JSON. See docs/guides/state-machines.md.
/// </summary>
/// <typeparam name="TState">Records, immutable collections and plain values, all the way down.</typeparam>
/// <typeparam name="TCommand">Every later version must be able to read it: it stays in the log.</typeparam>
/// <typeparam name="TReply">Less than 32 KiB as JSON.</typeparam>
public abstract class JsonStateMachine<TState, TCommand, TReply> : IVersionedStateMachine, IJsonStateMachine, IDescribedStateMachine
{
    /// <summary>Begins the reply to a command that has failed. No JSON does.</summary>
    private const byte Failed = (byte)'!';

    private readonly JsonFormat<TState> _stateJson;
    private readonly JsonFormat<TCommand> _commandJson;
    private readonly JsonFormat<TReply> _replyJson;
    private readonly TState _initial;
    private Version _applied;
    private volatile Version _published;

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
        _stateJson = JsonFormat.OfState(initial, json, rules);
        _commandJson = new JsonFormat<TCommand>(json, rules);
        _replyJson = new JsonFormat<TReply>(json, _stateJson.Rules);
        _published = _applied = new Version(_initial = initial);
    }

    /// <summary>The newest published state of this node. Any thread.</summary>
    public TState State => _published.State;

    /// <summary>0: none is declared.</summary>
    internal int DeclaredVersion { get; }

    int IVersionedStateMachine.Version => DeclaredVersion;

    Vocabulary IDescribedStateMachine.Commands => field ??= new Vocabulary(_commandJson.First);

    /// <remarks>All versions have one shape, so a change that forgets the old way is found.</remarks>
    uint IDescribedStateMachine.Shape =>
        field != 0 ? field : field = new Vocabulary(_stateJson.First).ShapeWith(DeclaredVersion > 0 ? "versioned" : _stateJson.Circumstances());

    JsonWarnings IJsonStateMachine.Warnings => _stateJson.Rules.Warnings;

    /// <inheritdoc cref="IJsonStateMachine.Level"/>
    internal FeatureLevel Level { get; set; } = FeatureLevel.Second;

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

        TCommand read = Decode(command);
        try
        {
            bool isStrict = context.Version > 0;
            using var culture = new InvariantCultureScope(isWanted: isStrict);
            (TState next, TReply answer) = Apply(_applied.State, read, context);
            reply.Write(_replyJson.WriteReply(answer, context.Level, isStrict));
            _applied = new Version(next);
        }
        catch (Exception failure) when (IsSameEverywhere(failure))
        {
            // Nodes compare their replies, and the text of an exception may differ between two versions of .NET.
            reply.Write([Failed, .. Encoding.UTF8.GetBytes(failure.GetType().Name)]);
            context.Events?.OnFailed(context.Index, failure);
        }
    }

    /// <inheritdoc/>
    public void Publish(long appliedIndex) => _published = _applied;

    /// <inheritdoc/>
    public IStateCapture Capture() => _stateJson.Capture(State, PieceBytes, Level);

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => new JsonRestore<TState>(_initial, _stateJson);

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex) => _published = _applied = new Version(((JsonRestore<TState>)restore).State);

    /// <inheritdoc/>
    public ulong ComputeDigest() => _stateJson.ComputeDigest(_applied.State);

    internal TCommand Decode(ReadOnlySpan<byte> command) => _commandJson.Read(command[..^sizeof(uint)], "A command in the log");

    /// <summary>
    /// Computes the next state and the reply, from the arguments alone. It runs on the loop thread of every node, and again after a restart. If it throws, the
    /// state stays as it was and the proposer gets an error.
    /// </summary>
    protected abstract (TState State, TReply Reply) Apply(TState state, TCommand command, ApplyContext context);

    /// <summary>The checksum tells garbage, which is answered, from a command of another version, which must not be skipped.</summary>
    private static bool IsWhole(ReadOnlySpan<byte> command) =>
        command.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32LittleEndian(command[^sizeof(uint)..]) == Crc32C.Compute(command[..^sizeof(uint)]);

    /// <summary>The other failures are of this process or its installation. They halt the state machine.</summary>
    private static bool IsSameEverywhere(Exception failure) => failure is not (OutOfMemoryException or InsufficientExecutionStackException
        or FileNotFoundException or FileLoadException or BadImageFormatException or TypeLoadException or TypeInitializationException or MissingMemberException);

    /// <summary>One reference, so that a reader never sees half of a state that is a struct.</summary>
    private sealed record Version(TState State);
}
