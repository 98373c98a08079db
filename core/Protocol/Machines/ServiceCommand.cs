using System.Buffers;
using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Services;

/// <summary>The kind of a <see cref="ServiceCommand"/>. The values are stored in the log, and must never change.</summary>
internal enum ServiceCommandKind : byte
{
    /// <summary>
    /// A call from the network. It is the only kind that a remote request may contain, and it is authorized against its caller's permissions.
    /// </summary>
    RemoteCall = 1,

    /// <summary>A call by the application that embeds a node.</summary>
    LocalCall = 2,
    Fire = 3,
    Configure = 4,
    Handled = 5,
    RemoveHandler = 6,

    /// <summary>A local call by a handler of the service's own events.</summary>
    HandlerCall = 7,

    // From feature level 0.5 on.
    EndCall = 8,
    Resolve = 9,
}

/// <summary>
/// An entry for a service, or for the timers and events of a JSON state machine, from feature level 0.4 on: <c>[0C][prefix of the name][u8 kind][fields]</c>.
/// The kind and the fields are its <i>body</i>.
/// </summary>
internal abstract record ServiceCommand
{
    /// <summary>The maximum size in UTF-8 bytes of an idempotency key, and of a timer's or a call's key.</summary>
    public const int KeyBytesMax = 1024;

    public const int HandlersMax = 256;

    private const byte First = 12;
    private const int ScratchBytesMax = 16 << 10;

    /// <summary>The buffer in which this thread encodes, because the length of a command is known only afterwards. A large one is not kept.</summary>
    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _scratch;

    /// <summary>The body of the reply to an entry that refers to a call which has already ended, or to a failed command which no longer exists.</summary>
    public static ReadOnlySpan<byte> TooLate => "too late"u8;

    protected abstract ServiceCommandKind Kind { get; }

    /// <summary>Returns whether a command is a service command, with or without its caller's mark in front.</summary>
    /// <param name="command">The command without its session header.</param>
    /// <param name="named">The state machine's prefix followed by the body, or the whole command if it is not a service command.</param>
    public static bool TryFind(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> named)
    {
        named = command;
        _ = CallerMark.Take(ref command);
        if (command is not [First, ..] || !NamePrefix.IsIn(command[1..])) return false;
        named = command[1..];
        return true;
    }

    /// <summary>Returns whether a command is a service command of a kind that a request from the network must not contain.</summary>
    public static bool IsLocalOnly(ReadOnlySpan<byte> command) =>
        TryFind(command, out ReadOnlySpan<byte> named) && NamePrefix.After(named) is [not (byte)ServiceCommandKind.RemoteCall, ..];

    /// <summary>Returns whether a body is a <see cref="Call"/>. A <see cref="CommandBatch"/> is one only to earlier releases.</summary>
    public static bool IsCall(ReadOnlySpan<byte> body) =>
        (body is [(byte)ServiceCommandKind.RemoteCall or (byte)ServiceCommandKind.LocalCall, ..] && !CommandBatch.IsIn(body)) || IsCallOfHandler(body);

    /// <inheritdoc cref="Call.IsFromHandler"/>
    public static bool IsCallOfHandler(ReadOnlySpan<byte> body) => body is [(byte)ServiceCommandKind.HandlerCall, ..];

    /// <summary>Returns whether a body may run a command that the service has stored: a timer's command, or the result of a call.</summary>
    public static bool MayRunStoredCommand(ReadOnlySpan<byte> body) =>
        body is [(byte)ServiceCommandKind.Fire or (byte)ServiceCommandKind.EndCall or (byte)ServiceCommandKind.Resolve, ..];

    /// <summary>Returns whether a string is a valid key: it is not empty, is not too long, and round-trips through UTF-8.</summary>
    public static bool IsKey(string key) =>
        key.Length > 0 && Utf8.FromUtf16(key, stackalloc byte[KeyBytesMax], out _, out _, replaceInvalidSequences: false) == OperationStatus.Done;

    /// <summary>
    /// Parses a body, or returns null if it is malformed or is a <see cref="CommandBatch"/>. The result refers to the bytes without copying them.
    /// </summary>
    public static ServiceCommand? TryRead(ReadOnlyMemory<byte> body)
    {
        if (CommandBatch.IsIn(body.Span)) return null;
        var fields = new FieldReader(body);
        ServiceCommand? read = (ServiceCommandKind)fields.Byte() switch
        {
            (ServiceCommandKind.RemoteCall or ServiceCommandKind.LocalCall or ServiceCommandKind.HandlerCall) and var kind =>
                new Call(ReadText(fields), IdempotencyKey: ReadText(fields), fields.Bytes(), IsRemote: kind == ServiceCommandKind.RemoteCall)
                {
                    IsFromHandler = kind == ServiceCommandKind.HandlerCall,
                },
            ServiceCommandKind.Fire => new Fire(),
            ServiceCommandKind.Configure =>
                new Configure(fields.Number(min: 1), fields.List(HandlersMax, static fields => new HandlerId(ReadText(fields), ReadText(fields)))),
            ServiceCommandKind.Handled => new Handled(ReadText(fields), fields.Number(min: 0)),
            ServiceCommandKind.RemoveHandler => new RemoveHandler(ReadText(fields)),
            ServiceCommandKind.EndCall => new EndCall(
                ReadText(fields), new CallId(ReadText(fields), fields.Number(min: 0), (ulong)fields.Number()),
                (CallOutcome)fields.Byte((byte)CallOutcome.Unknown), fields.Bytes()),
            ServiceCommandKind.Resolve => new Resolve(fields.Number(min: 0), fields.Flags(1)[0]),
            _ => null,
        };
        return fields.IsComplete && (read is not Call call || NamePrefix.IsValid(call.Message)) ? read : null;
    }

    /// <param name="prefix">See <see cref="NamePrefix.Of"/>.</param>
    public CommandBuffer Encode(ReadOnlySpan<byte> prefix)
    {
        ArrayBufferWriter<byte> bytes = _scratch ?? new(256);
        _scratch = null;
        bytes.ResetWrittenCount();
        bytes.Write([First]);
        bytes.Write(prefix);
        Write(new FieldWriter(bytes).Byte((byte)Kind));
        if (bytes.Capacity <= ScratchBytesMax) _scratch = bytes;
        return CommandBuffer.Copy(bytes.WrittenSpan);
    }

    public byte[] EncodeBody() => Encode([]).Span[1..].ToArray();

    protected abstract void Write(FieldWriter fields);

    private static string ReadText(FieldReader fields)
    {
        ReadOnlySpan<byte> text = fields.Bytes().Span;
        fields.Require(text.Length <= KeyBytesMax && Utf8.IsValid(text));
        return fields.IsValid ? Encoding.UTF8.GetString(text) : "";
    }

    private static FieldWriter WriteText(FieldWriter fields, string text)
    {
        Span<byte> bytes = stackalloc byte[NamePrefix.NameLengthMax];
        return fields.Bytes(Encoding.UTF8.TryGetBytes(text, bytes, out int length) ? bytes[..length] : Encoding.UTF8.GetBytes(text));
    }

    /// <summary>A caller's command. Its reply is a <see cref="ServiceReply"/>.</summary>
    /// <param name="Message">The name under which the service has registered the command.</param>
    /// <param name="IdempotencyKey">The idempotency key, or an empty string for none. A retry with the same key by the same user gets the first reply.</param>
    /// <param name="Json">The command.</param>
    /// <param name="IsRemote">Whether the command came over the network, in which case the service must expose it.</param>
    internal sealed record Call(string Message, string IdempotencyKey, ReadOnlyMemory<byte> Json, bool IsRemote) : ServiceCommand
    {
        /// <summary>
        /// Whether one of the service's event handlers sent the command. Such a command is exempt from the limits on events, keys and memory. Otherwise, a
        /// handler that has to finish in order to free up space never could.
        /// </summary>
        public bool IsFromHandler { get; init; }

        protected override ServiceCommandKind Kind =>
            IsRemote ? ServiceCommandKind.RemoteCall : IsFromHandler ? ServiceCommandKind.HandlerCall : ServiceCommandKind.LocalCall;

        protected override void Write(FieldWriter fields) => WriteText(WriteText(fields, Message), IdempotencyKey).Bytes(Json.Span);
    }

    /// <summary>Fires the earliest timer if it has expired, and otherwise does nothing. It names no timer, so a late duplicate is harmless.</summary>
    internal sealed record Fire : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Fire;

        protected override void Write(FieldWriter fields)
        {
        }
    }

    /// <summary>Gives the service the outcome of a call, if that call is still pending.</summary>
    /// <param name="Message">The message name of the call's request.</param>
    /// <param name="Id">Identifies the call.</param>
    /// <param name="Outcome">How the call ended.</param>
    /// <param name="Body">The response as JSON, or the reason for the failure as UTF-8.</param>
    internal sealed record EndCall(string Message, CallId Id, CallOutcome Outcome, ReadOnlyMemory<byte> Body) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.EndCall;

        protected override void Write(FieldWriter fields) =>
            WriteText(WriteText(fields, Message), Id.Key).Numbers(Id.Index, (long)Id.Origin).Byte((byte)Outcome).Bytes(Body.Span);
    }

    /// <summary>An admin request to retry or drop a timer or a call result whose command threw an exception.</summary>
    /// <param name="Index">The log index of the entry at which the command threw.</param>
    /// <param name="IsRetry">True to run the command again, or false to drop it.</param>
    internal sealed record Resolve(long Index, bool IsRetry) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Resolve;

        protected override void Write(FieldWriter fields) => fields.Number(Index).Flags(IsRetry);
    }

    /// <summary>Sets the limit on stored events, and adds any new handlers. It never removes a handler.</summary>
    internal sealed record Configure(long EventBytesMax, HandlerId[] Handlers) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Configure;

        protected override void Write(FieldWriter fields)
        {
            fields.Number(EventBytesMax).Number(Handlers.Length);
            foreach (HandlerId handler in Handlers) WriteText(WriteText(fields, handler.Name), handler.Event);
        }
    }

    /// <summary>Records that a handler has handled its events up to a number, or that an operator has skipped them.</summary>
    /// <param name="Handler">See <see cref="HandlerId.ToString"/>.</param>
    /// <param name="Number">See <see cref="EventPosition.Number"/>.</param>
    internal sealed record Handled(string Handler, long Number) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Handled;

        protected override void Write(FieldWriter fields) => WriteText(fields, Handler).Number(Number);
    }

    /// <summary>An admin request to remove a handler, which releases the events that are retained for it.</summary>
    /// <param name="Handler">See <see cref="HandlerId.ToString"/>.</param>
    internal sealed record RemoveHandler(string Handler) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.RemoveHandler;

        protected override void Write(FieldWriter fields) => WriteText(fields, Handler);
    }
}

/// <summary>Identifies one external call. A key may be reused, and so may a log index after a restore, so an outcome names all three fields.</summary>
/// <param name="Key">The key that the service gave the call.</param>
/// <param name="Index">The log index of the entry that made the call.</param>
/// <param name="Origin">Identifies the lineage and the term of that entry.</param>
internal readonly record struct CallId(string Key, long Index, ulong Origin)
{
    /// <summary>An ID that sorts before that of every call.</summary>
    public static CallId First { get; } = new("", 0, 0);
}

/// <summary>Identifies one handler of one event type. A class that handles two event types has two IDs, whose progress is tracked separately.</summary>
internal sealed record HandlerId(string Name, string Event)
{
    /// <summary>The name that operators use, such as <c>Mailer:Sold</c>.</summary>
    public override string ToString() => $"{Name}:{Event}";
}
