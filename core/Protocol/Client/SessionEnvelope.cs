using System.Buffers;
using System.Buffers.Binary;
using DEngine.Protocol.Log;

namespace DEngine.Protocol.Client;

/// <summary>
/// Payload of an <see cref="EntryKind.Command"/> entry: the client's session, the number of the request in it, and the command. Layout: three u64,
/// little-endian, then the command. It refers to bytes that it does not own, and is valid as long as they are.
/// </summary>
internal readonly ref struct SessionEnvelope
{
    /// <summary>The size in bytes of the header that precedes the command.</summary>
    public const int HeaderSize = 3 * sizeof(ulong);

    /// <summary>The sequence number of an envelope that closes its session (see <see cref="Closes"/>).</summary>
    public const ulong ClosingSequence = ulong.MaxValue;

    /// <summary>Creates an envelope for a command in a session.</summary>
    /// <param name="sessionId">The ID from the reply to the RegisterSession entry, or 0 for no session.</param>
    /// <param name="sequence">
    /// The request's number in its session, starting at 1. It is the same for every retry, and is never used for another request.
    /// </param>
    /// <param name="acknowledgedBelow">
    /// The client has received the replies for all sequence numbers below this one. It must not exceed <paramref name="sequence"/>.
    /// </param>
    /// <param name="command">The command for the state machine.</param>
    public SessionEnvelope(ulong sessionId, ulong sequence, ulong acknowledgedBelow, ReadOnlySpan<byte> command)
    {
        SessionId = sessionId;
        Sequence = sequence;
        AcknowledgedBelow = acknowledgedBelow;
        Command = command;
    }

    /// <summary>The ID of the session, or 0 if there is none. Without a session, the command is applied as often as it appears in the log.</summary>
    public ulong SessionId { get; }

    /// <summary>Number of the request within its session, from 1; 0 without a session.</summary>
    public ulong Sequence { get; }

    /// <summary>
    /// The client has received the replies for all sequence numbers below this one, and will not ask for them again. Both 0 and 1 acknowledge nothing.
    /// </summary>
    public ulong AcknowledgedBelow { get; }

    public ReadOnlySpan<byte> Command { get; }

    /// <summary>Whether this envelope closes the session. The cluster then removes the session, and applies no command.</summary>
    public bool Closes => Sequence == ClosingSequence && Command.IsEmpty;

    /// <summary>Exact number of bytes that <see cref="Write(Span{byte})"/> needs.</summary>
    public int Size => checked(HeaderSize + Command.Length);

    /// <summary>Creates an envelope without a session. This is cheaper, but a command that is proposed twice is applied twice.</summary>
    public static SessionEnvelope WithoutSession(ReadOnlySpan<byte> command) => new(0, 0, 0, command);

    /// <summary>Reads an envelope. Never throws, whatever the input.</summary>
    /// <returns>
    /// False if the bytes are too short, have a session without a sequence number or a sequence number without a session, or acknowledge the request itself.
    /// </returns>
    public static bool TryRead(ReadOnlySpan<byte> source, out SessionEnvelope envelope)
    {
        envelope = default;
        if (source.Length < HeaderSize) return false;
        ulong sessionId = BinaryPrimitives.ReadUInt64LittleEndian(source);
        ulong sequence = BinaryPrimitives.ReadUInt64LittleEndian(source[8..]);
        ulong acknowledgedBelow = BinaryPrimitives.ReadUInt64LittleEndian(source[16..]);
        if ((sessionId == 0) != (sequence == 0) || acknowledgedBelow > sequence) return false;
        envelope = new SessionEnvelope(sessionId, sequence, acknowledgedBelow, source[HeaderSize..]);
        return true;
    }

    /// <summary>Writes the envelope with its command to the front of a span of at least <see cref="Size"/> bytes.</summary>
    /// <returns>The number of bytes written: <see cref="Size"/>.</returns>
    /// <exception cref="ArgumentException">The span is too small.</exception>
    public int Write(Span<byte> destination)
    {
        int size = Size;
        if (destination.Length < size) throw new ArgumentException($"The envelope needs {size} bytes.", nameof(destination));
        WriteHeader(destination, SessionId, Sequence, AcknowledgedBelow);
        Command.CopyTo(destination[HeaderSize..]);
        return size;
    }

    /// <summary>Writes the envelope with its command and advances the writer by <see cref="Size"/>.</summary>
    public void Write(IBufferWriter<byte> destination)
    {
        ArgumentNullException.ThrowIfNull(destination);
        destination.Advance(Write(destination.GetSpan(Size)));
    }

    /// <summary>Writes only the first <see cref="HeaderSize"/> bytes, for a caller that encodes the command directly after them.</summary>
    public static void WriteHeader(Span<byte> destination, ulong sessionId, ulong sequence, ulong acknowledgedBelow)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(destination, sessionId);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[8..], sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[16..], acknowledgedBelow);
    }
}
