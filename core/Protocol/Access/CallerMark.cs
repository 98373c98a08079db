using System.Buffers.Binary;
using DEngine.Protocol.Client;

namespace DEngine.Protocol.Access;

/// <summary>The kind of a command's caller. The numbers are stored in the log, so never change them.</summary>
internal enum CallerKind : byte
{
    /// <summary>The command has no caller mark. This takes no space, and is rejected while authentication is on.</summary>
    Anonymous = 0,

    /// <summary>The application that embeds a node.</summary>
    Trusted = 1,

    /// <summary>A user, in the session of the node that serves it.</summary>
    User = 2,

    /// <summary>A user, in a session that the user has opened.</summary>
    SessionOwner = 3,
}

/// <summary>
/// Identifies the caller of a command, and precedes the command in the log: <c>[0A][u8 kind][i64 login]</c>. Only a node writes a mark. A mark is also the
/// payload of an entry that opens a user's session.
/// </summary>
/// <param name="Kind">The kind of caller.</param>
/// <param name="LoginId">For a user, the login ID: the index of the entry that created the user or last set its password. Otherwise, 0.</param>
internal readonly record struct CallerMark(CallerKind Kind, long LoginId = 0)
{
    public const int Size = 2 + sizeof(long);

    private const byte First = 10;

    public static CallerMark Trusted => new(CallerKind.Trusted);

    public static bool IsIn(ReadOnlySpan<byte> command) => command.Length >= Size && command is [First, >= 1 and <= (byte)CallerKind.SessionOwner, ..];

    /// <summary>Removes the mark from the start of a command and returns it, or returns the default mark if there is none. It never throws.</summary>
    public static CallerMark Take(scoped ref ReadOnlySpan<byte> command)
    {
        if (!IsIn(command)) return default;
        var mark = new CallerMark((CallerKind)command[1], BinaryPrimitives.ReadInt64LittleEndian(command[2..]));
        command = command[Size..];
        return mark;
    }

    /// <summary>Returns a new buffer with this mark followed by the command.</summary>
    public CommandBuffer PrependTo(ReadOnlySpan<byte> command)
    {
        var marked = new CommandBuffer(Size + command.Length);
        Span<byte> bytes = marked.Span;
        (bytes[0], bytes[1]) = (First, (byte)Kind);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[2..], LoginId);
        command.CopyTo(bytes[Size..]);
        return marked;
    }

    /// <summary>Returns the payload of the entry that opens this caller's session.</summary>
    public byte[] ToArray() => PrependTo([]).Span.ToArray();

    /// <summary>Returns a new payload with the envelope's session, this mark and the envelope's command.</summary>
    public ReadOnlyMemory<byte> Into(in SessionEnvelope envelope) =>
        PrependTo(envelope.Command).Fill(envelope.SessionId, envelope.Sequence, envelope.AcknowledgedBelow);
}
