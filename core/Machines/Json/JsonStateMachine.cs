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
/// The base class for a replicated state machine that consists of a single function over an immutable state. Commands, replies and snapshots are serialized as
/// JSON.
/// </summary>
/// <typeparam name="TState">
/// The type of the state. At every level of nesting, it must consist of immutable records, ordered immutable collections and plain values.
/// </typeparam>
/// <typeparam name="TCommand">
/// The type of the commands. Commands remain in the log, so every later version of the application must be able to deserialize them.
/// </typeparam>
/// <typeparam name="TReply">The type of the replies. A reply must be smaller than 32 KiB as JSON.</typeparam>
/// <remarks>See docs/reference/json-state-machine.md.</remarks>
/// <example>
/// <code>
/// using DEngine;
/// using DEngine.Core.StateMachine;
///
/// var builder = Host.CreateApplicationBuilder(args);
/// builder.Services.AddDEngine(options => options.Cluster = new()
/// {
///     NodeId = 1, ListenAddress = "127.0.0.1:9081", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:9081" }],
/// });
/// builder.Services.AddDEngineStateMachine&lt;Counter&gt;("counter");
/// using var host = builder.Build();
/// await host.StartAsync();
/// Console.WriteLine(await host.Services.GetRequiredService&lt;IReplicated&lt;Counter&gt;&gt;().ProposeAsync(new Increment(5)));
/// await host.StopAsync();
///
/// sealed record Increment(long Amount);
/// sealed class Counter() : JsonStateMachine&lt;long, Increment, long&gt;(initial: 0, version: 1)
/// {
///     protected override (long State, long Reply) Apply(long total, Increment command, ApplyContext context) =>
///         (total + command.Amount, total + command.Amount);
/// }
/// </code>
/// </example>
public abstract class JsonStateMachine<TState, TCommand, TReply> : IVersionedStateMachine, IJsonStateMachine, IDescribedStateMachine, IServiceHolder
{
    /// <summary>The first byte of the reply to a command that has failed. No JSON document begins with it.</summary>
    private const byte Failed = (byte)'!';

    private readonly ServiceState<TState> _service;
    private readonly JsonFormat<TCommand> _commandJson;
    private readonly JsonFormat<TReply> _replyJson;
    private readonly Func<TState, TCommand, ApplyContext, (TState, byte[])> _handler;

    /// <summary>Initializes a state machine that does not declare a version.</summary>
    /// <param name="initial">The state before the first command. It must be the same on every node.</param>
    /// <param name="json">
    /// The options for serializing the state, commands and replies, such as those of a source-generated context, or null to use reflection.
    /// </param>
    /// <exception cref="NotSupportedException">Part of the state is mutable, or would be missing from a snapshot.</exception>
    protected JsonStateMachine(TState initial, JsonSerializerOptions? json = null)
        : this(initial, version: 0, json)
    {
    }

    /// <summary>Initializes a state machine that declares the version of its code.</summary>
    /// <param name="initial">The state before the first command. It must be the same on every node.</param>
    /// <param name="version">The version of this code, starting at 1, or 0 to declare no version. See docs/guides/releases.md.</param>
    /// <param name="json">
    /// The options for serializing the state, commands and replies, such as those of a source-generated context, or null to use reflection.
    /// </param>
    /// <exception cref="NotSupportedException">Part of the state is mutable, or would be missing from a snapshot.</exception>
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

    /// <summary>
    /// Gets the latest state that is visible to readers on this node, which can lag behind the cluster's state. This property is thread-safe.
    /// </summary>
    public TState State => _service.State;

    /// <summary>The declared version, or 0 if none is declared.</summary>
    internal int DeclaredVersion { get; }

    int IVersionedStateMachine.Version => DeclaredVersion;

    Vocabulary IDescribedStateMachine.Commands => field ??= new Vocabulary(_commandJson.First);

    uint IDescribedStateMachine.Shape => _service.Shape;

    StoredTypes IDescribedStateMachine.Types => _service.Format.Rules.Types;

    /// <summary>Gets a digest that covers timers and stored events. The state itself is compared through its snapshot.</summary>
    [SuppressMessage("Design", "CA1033", Justification = "A derived class of an earlier release may have a member of this name.")]
    ulong IStateMachine.StateDigest => _service.Applied.Digest;

    ServiceCore IServiceHolder.Service => _service;

    /// <inheritdoc cref="IJsonStateMachine.Level"/>
    internal FeatureLevel Level { get; set; } = FeatureLevel.Second;

    bool IJsonStateMachine.HasOwnHook =>
        new Func<TState, int, ApplyContext, TState>(OnVersionRaised).Method.DeclaringType != typeof(JsonStateMachine<TState, TCommand, TReply>);

    FeatureLevel IJsonStateMachine.Level { set => Level = value; }

    /// <summary>The size of one snapshot piece, in bytes.</summary>
    internal int PieceBytes { get; init; } = 64 << 10;

    /// <summary>Encodes a command as it is stored in the log: its JSON, followed by the CRC-32C of the JSON. This method is thread-safe.</summary>
    /// <param name="command">The command to encode.</param>
    /// <returns>The encoded command.</returns>
    /// <exception cref="NotSupportedException">
    /// The command would not deserialize to the same value on every node. The exception message names the member that causes this.
    /// </exception>
    public byte[] Encode(TCommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        byte[] json = _commandJson.WriteCommand(command, Level);
        byte[] bytes = [.. json, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(json.Length), Crc32C.Compute(json));
        return bytes;
    }

    /// <summary>Decodes the reply to a command. This method is thread-safe.</summary>
    /// <param name="bytes">The encoded reply, as the state machine wrote it.</param>
    /// <param name="failure">The type name of the exception that the command threw, or null if the command succeeded.</param>
    /// <returns>The reply, or the default value if the command failed.</returns>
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
            return HasValidChecksum(command) && Decode(command) is not null && _commandJson.IsReadableAt(Level, command[..^sizeof(uint)]);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Decodes and applies a committed command, and writes the encoded reply. The engine calls this method on the event loop.</summary>
    /// <param name="context">The context of the log entry.</param>
    /// <param name="command">The command, as encoded by <see cref="Encode"/>. It is valid only during the call.</param>
    /// <param name="reply">The buffer that receives the reply. The caller owns it.</param>
    /// <exception cref="InvalidDataException">Another version of the application wrote the command, and this version cannot deserialize it.</exception>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (!HasValidChecksum(command))
        {
            reply.Write([Failed, .. "FormatException"u8]);
            return;
        }

        // Decode throws on a command that it cannot read. That halts the replica, so the command is not skipped (U1).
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

    void IVersionedStateMachine.OnVersionRaised(int previousVersion, in ApplyContext context) =>
        _service.OnVersionRaised(previousVersion, context, OnVersionRaised);

    bool IStateMachine.Shrinks(ReadOnlySpan<byte> command) => HasValidChecksum(command) && Shrinks(Decode(command));

    MemberDefaults IDescribedStateMachine.FindDefaults() => new(_service.Format.First, _service);

    EarlierShape? IDescribedStateMachine.ShapeWithout(IReadOnlySet<(Type Owner, string Name)> added) => _service.ShapeWithout(added);

    IStateCapture IDescribedStateMachine.CaptureAs(StateLayout layout) => _service.Capture(PieceBytes, Level, layout);

    internal TCommand Decode(ReadOnlySpan<byte> command, FeatureLevel? level = null) =>
        _commandJson.Read(command[..^sizeof(uint)], "A command in the log", level ?? Level);

    /// <summary>
    /// Computes the next state and the reply to a command. It runs on the event loop of every node, and again after a restart, so it must depend only on its
    /// arguments. If it throws, the state is unchanged and the caller that proposed the command gets an error.
    /// </summary>
    /// <param name="state">The current state.</param>
    /// <param name="command">The command to apply.</param>
    /// <param name="context">The context of the log entry, which provides deterministic time, IDs and random numbers, as well as timers and events.</param>
    /// <returns>The next state and the reply.</returns>
    protected abstract (TState State, TReply Reply) Apply(TState state, TCommand command, ApplyContext context);

    /// <summary>
    /// Migrates the state when the cluster switches to a newer version of this state machine (<c>dengine machine raise</c>). It runs on every node at the same
    /// log entry, and never for the version that the cluster started with. If it throws, the state machine halts (stops applying commands).
    /// </summary>
    /// <param name="state">The state as the previous version left it.</param>
    /// <param name="previousVersion">The state machine's version before the upgrade. A single upgrade can skip several versions.</param>
    /// <param name="context">The context of the log entry, which contains the new version.</param>
    /// <returns>The migrated state. The default implementation returns the state unchanged.</returns>
    protected virtual TState OnVersionRaised(TState state, int previousVersion, ApplyContext context) => state;

    /// <summary>
    /// Returns whether a command is guaranteed not to grow the state. Such a command is still accepted when other commands are rejected because memory or disk
    /// space is low. Any node can call this method before the command is committed, so the result must not depend on the state.
    /// </summary>
    /// <param name="command">The command to check.</param>
    /// <returns>True if the command does not grow the state. The default implementation returns false.</returns>
    protected virtual bool Shrinks(TCommand command) => false;

    /// <summary>
    /// Returns whether a command's checksum is valid. The checksum distinguishes garbage, which gets an error reply, from a command of another version, which
    /// must not be skipped.
    /// </summary>
    private static bool HasValidChecksum(ReadOnlySpan<byte> command) =>
        command.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32LittleEndian(command[^sizeof(uint)..]) == Crc32C.Compute(command[..^sizeof(uint)]);

    private (TState State, byte[] Reply) ApplyAndWriteReply(TState state, TCommand command, ApplyContext context)
    {
        (TState next, TReply reply) = Apply(state, command, context);
        return (next, _replyJson.WriteReply(reply, context.Level, isStrict: context.Version > 0));
    }
}
