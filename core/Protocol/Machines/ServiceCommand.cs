using System.Buffers;
using System.Text;
using System.Text.Unicode;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Protocol.Services;

/// <summary>In the log: never renumber.</summary>
internal enum ServiceCommandKind : byte
{
    /// <summary>A call from the network. It is the only kind that a request may hold, and it is judged by its caller's rights.</summary>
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
    /// <summary>Of an idempotency key, and of the key of a timer or a call, in UTF-8.</summary>
    public const int KeyBytesMax = 1024;

    public const int HandlersMax = 256;

    private const byte First = 12;
    private const int ScratchBytesMax = 16 << 10;

    /// <summary>The buffer in which this thread encodes, because the length of a command is known only afterwards. A large one is not kept.</summary>
    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _scratch;

    /// <summary>The body of the reply to an entry whose call has ended already, or whose failed command is gone.</summary>
    public static ReadOnlySpan<byte> TooLate => "too late"u8;

    protected abstract ServiceCommandKind Kind { get; }

    /// <summary>Whether a command is one of these, with or without the mark of its caller in front.</summary>
    /// <param name="command">Without its session.</param>
    /// <param name="named">The prefix of the state machine and the body; if there is none, the whole command.</param>
    public static bool TryFind(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> named)
    {
        named = command;
        _ = CallerMark.Take(ref command);
        if (command is not [First, ..] || !NamePrefix.IsIn(command[1..])) return false;
        named = command[1..];
        return true;
    }

    /// <summary>Whether a command is one of these, and of a kind that no request from the network may hold.</summary>
    public static bool IsOfNode(ReadOnlySpan<byte> command) =>
        TryFind(command, out ReadOnlySpan<byte> named) && NamePrefix.After(named) is [not (byte)ServiceCommandKind.RemoteCall, ..];

    /// <summary>Returns whether a body is a <see cref="Call"/>. A <see cref="CommandBatch"/> is one only to earlier releases.</summary>
    public static bool IsCall(ReadOnlySpan<byte> body) =>
        (body is [(byte)ServiceCommandKind.RemoteCall or (byte)ServiceCommandKind.LocalCall, ..] && !CommandBatch.IsIn(body)) || IsCallOfHandler(body);

    /// <inheritdoc cref="Call.IsOfHandler"/>
    public static bool IsCallOfHandler(ReadOnlySpan<byte> body) => body is [(byte)ServiceCommandKind.HandlerCall, ..];

    /// <summary>Whether a body may run a command that the service has kept: that of a timer, or the result of a call.</summary>
    public static bool IsForKept(ReadOnlySpan<byte> body) => body is [(byte)ServiceCommandKind.Fire or (byte)ServiceCommandKind.EndCall or (byte)ServiceCommandKind.Resolve, ..];

    /// <summary>Whether a text can be a key: it is not empty, not too long, and comes back from UTF-8 unchanged.</summary>
    public static bool IsKey(string key) =>
        key.Length > 0 && Utf8.FromUtf16(key, stackalloc byte[KeyBytesMax], out _, out _, replaceInvalidSequences: false) == OperationStatus.Done;

    /// <summary>Reads a body. The result refers to its bytes. Null: they are malformed, or a <see cref="CommandBatch"/>.</summary>
    public static ServiceCommand? TryRead(ReadOnlyMemory<byte> body)
    {
        if (CommandBatch.IsIn(body.Span)) return null;
        var fields = new FieldReader(body);
        ServiceCommand? read = (ServiceCommandKind)fields.Byte() switch
        {
            (ServiceCommandKind.RemoteCall or ServiceCommandKind.LocalCall or ServiceCommandKind.HandlerCall) and var kind =>
                new Call(ReadText(fields), IdempotencyKey: ReadText(fields), fields.Bytes(), IsRemote: kind == ServiceCommandKind.RemoteCall)
                {
                    IsOfHandler = kind == ServiceCommandKind.HandlerCall,
                },
            ServiceCommandKind.Fire => new Fire(),
            ServiceCommandKind.Configure => new Configure(fields.Number(min: 1), fields.List(HandlersMax, static fields => new HandlerId(ReadText(fields), ReadText(fields)))),
            ServiceCommandKind.Handled => new Handled(ReadText(fields), fields.Number(min: 0)),
            ServiceCommandKind.RemoveHandler => new RemoveHandler(ReadText(fields)),
            ServiceCommandKind.EndCall => new EndCall(
                ReadText(fields), new CallId(ReadText(fields), fields.Number(min: 0), (ulong)fields.Number()), (CallOutcome)fields.Byte((byte)CallOutcome.Unknown), fields.Bytes()),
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

    /// <summary>A caller's command. It is answered by a <see cref="ServiceReply"/>.</summary>
    /// <param name="Message">The name under which the service has registered the command.</param>
    /// <param name="IdempotencyKey">A repeat with this key by the same user gets the first reply; empty: none.</param>
    /// <param name="Json">The command.</param>
    /// <param name="IsRemote">It has come over the network, so the service must expose it.</param>
    internal sealed record Call(string Message, string IdempotencyKey, ReadOnlyMemory<byte> Json, bool IsRemote) : ServiceCommand
    {
        /// <summary>A handler of the service's events sends it. It passes the limits of events, keys and memory, or the handler that has to make room could never finish.</summary>
        public bool IsOfHandler { get; init; }

        protected override ServiceCommandKind Kind => IsRemote ? ServiceCommandKind.RemoteCall : IsOfHandler ? ServiceCommandKind.HandlerCall : ServiceCommandKind.LocalCall;

        protected override void Write(FieldWriter fields) => WriteText(WriteText(fields, Message), IdempotencyKey).Bytes(Json.Span);
    }

    /// <summary>Fires the earliest timer if that is due, and else does nothing. It names no timer, so a late copy can do no harm.</summary>
    internal sealed record Fire : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Fire;

        protected override void Write(FieldWriter fields)
        {
        }
    }

    /// <summary>Gives the service the outcome of a call, if that call is still pending.</summary>
    /// <param name="Message">The name of its request.</param>
    /// <param name="Id">Of the call.</param>
    /// <param name="Outcome">How it has ended.</param>
    /// <param name="Body">The answer as JSON, or why it has failed as UTF-8.</param>
    internal sealed record EndCall(string Message, CallId Id, CallOutcome Outcome, ReadOnlyMemory<byte> Body) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.EndCall;

        protected override void Write(FieldWriter fields) => WriteText(WriteText(fields, Message), Id.Key).Numbers(Id.Index, (long)Id.Origin).Byte((byte)Outcome).Bytes(Body.Span);
    }

    /// <summary>An operator's order about a timer or a call's result whose command has thrown.</summary>
    /// <param name="Index">Of the entry at which it has thrown.</param>
    /// <param name="IsRetry">It runs again. False: it is dropped.</param>
    internal sealed record Resolve(long Index, bool IsRetry) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Resolve;

        protected override void Write(FieldWriter fields) => fields.Number(Index).Flags(IsRetry);
    }

    /// <summary>Sets the bound of stored events, and adds the handlers that are new. It removes none.</summary>
    internal sealed record Configure(long EventBytesMax, HandlerId[] Handlers) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Configure;

        protected override void Write(FieldWriter fields)
        {
            fields.Number(EventBytesMax).Number(Handlers.Length);
            foreach (HandlerId handler in Handlers) WriteText(WriteText(fields, handler.Name), handler.Event);
        }
    }

    /// <summary>A handler has handled its events up to a number, or an operator has skipped them.</summary>
    /// <param name="Handler">See <see cref="HandlerId.ToString"/>.</param>
    /// <param name="Number">See <see cref="EventPosition.Number"/>.</param>
    internal sealed record Handled(string Handler, long Number) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.Handled;

        protected override void Write(FieldWriter fields) => WriteText(fields, Handler).Number(Number);
    }

    /// <summary>An operator gives up the events that are kept for a handler.</summary>
    /// <param name="Handler">See <see cref="HandlerId.ToString"/>.</param>
    internal sealed record RemoveHandler(string Handler) : ServiceCommand
    {
        protected override ServiceCommandKind Kind => ServiceCommandKind.RemoveHandler;

        protected override void Write(FieldWriter fields) => WriteText(fields, Handler);
    }
}

/// <summary>Names one call to the outside world. A key may be used again, and after a restore an index may, so an answer names all three.</summary>
/// <param name="Key">The service's.</param>
/// <param name="Index">Of the entry that has made the call.</param>
/// <param name="Origin">The history and the term of that entry.</param>
internal readonly record struct CallId(string Key, long Index, ulong Origin)
{
    /// <summary>Is before every call.</summary>
    public static CallId First { get; } = new("", 0, 0);
}

/// <summary>One handler of one type of event. A class that handles two types has two positions.</summary>
internal sealed record HandlerId(string Name, string Event)
{
    /// <summary>The name that operators use, such as <c>Mailer:Sold</c>.</summary>
    public override string ToString() => $"{Name}:{Event}";
}
