using System.Buffers.Binary;
using DEngine.Protocol.Client;

namespace DEngine.Protocol.Services;

/// <summary>
/// Several commands for a custom state machine in one log entry: <c>[0C][prefix of the name][0A]</c>, then <c>[i32 length][bytes]</c> for each command. As in
/// a <see cref="ServiceCommand"/>, the bytes after the prefix are the <i>body</i>.
/// </summary>
/// <remarks>
/// A batch uses the envelope of a service's entry, which makes it safe without a new feature level (U17). An application cannot produce that envelope from
/// its own bytes, and no leader of an earlier release admits this kind. An earlier release that receives a batch halts the custom state machine without
/// calling it, keeps the entry, and makes the same change to the replicated registry.
/// </remarks>
internal static class CommandBatch
{
    /// <summary>The event loop applies a batch without interruption, so the number of commands is limited.</summary>
    public const int CommandsMax = 1024;

    /// <summary>The bytes that each command takes in addition to its own.</summary>
    public const int OverheadBytes = sizeof(int);

    /// <summary>The first byte of a service's entry.</summary>
    private const byte Envelope = 0x0C;

    /// <summary>The first byte of the body. No <see cref="ServiceCommandKind"/> may have this value.</summary>
    private const byte Kind = 0x0A;

    /// <summary>Returns whether the body of a service's entry has the kind of a batch.</summary>
    public static bool IsIn(ReadOnlySpan<byte> body) => body is [Kind, ..];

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
        var buffer = new CommandBuffer(checked((int)(prefix.Length + 2 + SizeOf(commands))));
        Span<byte> rest = buffer.Span;
        rest[0] = Envelope;
        prefix.CopyTo(rest[1..]);
        rest[prefix.Length + 1] = Kind;
        rest = rest[(prefix.Length + 2)..];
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
    public static Enumerator CommandsIn(ReadOnlySpan<byte> body) => new(body[1..]);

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
