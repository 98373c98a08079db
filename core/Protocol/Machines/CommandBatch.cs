using System.Buffers.Binary;
using DEngine.Protocol.Client;

namespace DEngine.Protocol.Services;

/// <summary>
/// Several commands for a custom state machine in one log entry: <c>[0C][prefix of the name][header]</c>, then <c>[i32 length][bytes]</c> for each command.
/// As in a <see cref="ServiceCommand"/>, the bytes after the prefix are the <i>body</i>.
/// </summary>
/// <remarks>
/// To an earlier release, the body is a well-formed <see cref="ServiceCommand.Call"/> whose JSON begins with a zero byte, which no JSON reader accepts. That
/// makes batches safe without a new feature level (U17). No leader of such a release admits the call, and every replica halts on it without running a handler:
/// a custom state machine because it is no service, and a service or a JSON state machine because it lacks the message or cannot read it. An unknown
/// <see cref="ServiceCommandKind"/> would not do, because those two reply to it with an error and keep running.
/// </remarks>
internal static class CommandBatch
{
    /// <summary>
    /// The event loop applies a batch without interruption, and its replies share one limit. Replicas check this number when they apply a batch, so a later
    /// release cannot lower it.
    /// </summary>
    public const int CommandsMax = 128;

    /// <summary>The bytes that each command takes in addition to its own.</summary>
    public const int OverheadBytes = sizeof(int);

    /// <summary>The first byte of a service's entry.</summary>
    private const byte ServiceEntryTag = 0x0C;

    /// <summary>The length of the call's JSON is a variable-length number, padded to this size so that the commands begin at a fixed offset.</summary>
    private const int LengthBytes = 5;

    /// <summary>The kind of a local call, the message name <c>DEngine.Batch</c> with its length, and an empty idempotency key.</summary>
    private static ReadOnlySpan<byte> CallStart => "\u0002\u000DDEngine.Batch\0"u8;

    private static int JsonOffset => CallStart.Length + LengthBytes;

    private static int HeaderBytes => JsonOffset + 1;

    /// <summary>Returns whether the body of a service's entry has the header of a batch.</summary>
    public static bool IsIn(ReadOnlySpan<byte> body) =>
        body.StartsWith(CallStart) && body[CallStart.Length..] is [>= 0x80, >= 0x80, >= 0x80, >= 0x80, < 0x80, 0, ..];

    /// <summary>Returns the size of the commands in a batch, including their <see cref="OverheadBytes"/>.</summary>
    public static long SizeOf(IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        long bytes = 0;
        for (int i = 0; i < commands.Count; i++) bytes += OverheadBytes + (long)commands[i].Length;
        return bytes;
    }

    /// <param name="prefix">See <see cref="NamePrefix.Of"/>.</param>
    /// <param name="commands">The commands, which are copied.</param>
    public static CommandBuffer Encode(ReadOnlySpan<byte> prefix, IReadOnlyList<ReadOnlyMemory<byte>> commands)
    {
        var buffer = new CommandBuffer(checked((int)(1 + prefix.Length + HeaderBytes + SizeOf(commands))));
        Span<byte> rest = buffer.Span;
        rest[0] = ServiceEntryTag;
        prefix.CopyTo(rest[1..]);
        rest = rest[(prefix.Length + 1)..];
        WriteHeader(rest, rest.Length);
        rest = rest[HeaderBytes..];
        for (int i = 0; i < commands.Count; i++)
        {
            ReadOnlySpan<byte> command = commands[i].Span;
            BinaryPrimitives.WriteInt32LittleEndian(rest, command.Length);
            command.CopyTo(rest[OverheadBytes..]);
            rest = rest[(OverheadBytes + command.Length)..];
        }

        return buffer;
    }

    /// <summary>Returns the number of commands in the body of a batch, or 0 if the body is malformed.</summary>
    public static int CountIn(ReadOnlySpan<byte> body)
    {
        // With a wrong length in the header, an earlier release would not read the call, and so would not halt.
        Span<byte> header = stackalloc byte[HeaderBytes];
        WriteHeader(header, body.Length);
        if (!body.StartsWith(header)) return 0;

        int count = 0;
        Enumerator commands = CommandsIn(body);
        while (commands.MoveNext()) count++;
        return commands.IsAtEnd && count <= CommandsMax ? count : 0;
    }

    /// <summary>Returns the command at a zero-based position in the body of a batch, or nothing if there is none.</summary>
    public static ReadOnlySpan<byte> CommandAt(ReadOnlySpan<byte> body, int position)
    {
        foreach (ReadOnlySpan<byte> command in CommandsIn(body))
        {
            if (position-- == 0) return command;
        }

        return default;
    }

    /// <summary>Enumerates the commands in the body of a batch, up to the first malformed one.</summary>
    public static Enumerator CommandsIn(ReadOnlySpan<byte> body) => new(body[HeaderBytes..]);

    private static void WriteHeader(Span<byte> header, int bodyBytes)
    {
        CallStart.CopyTo(header);
        uint rest = (uint)(bodyBytes - JsonOffset);
        for (int i = CallStart.Length; i < JsonOffset - 1; i++, rest >>= 7) header[i] = (byte)((rest & 0x7F) | 0x80);
        header[JsonOffset - 1] = (byte)rest;
        header[JsonOffset] = 0;
    }

    internal ref struct Enumerator(ReadOnlySpan<byte> commands)
    {
        private ReadOnlySpan<byte> _rest = commands;

        public ReadOnlySpan<byte> Current { get; private set; }

        public readonly bool IsAtEnd => _rest.IsEmpty;

        public readonly Enumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (!BinaryPrimitives.TryReadInt32LittleEndian(_rest, out int length) || (uint)length > (uint)(_rest.Length - OverheadBytes)) return false;
            Current = _rest.Slice(OverheadBytes, length);
            _rest = _rest[(OverheadBytes + length)..];
            return true;
        }
    }
}
