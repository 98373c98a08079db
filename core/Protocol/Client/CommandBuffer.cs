using System.Runtime.InteropServices;

namespace DEngine.Protocol.Client;

/// <summary>
/// A command for the state machine, with space in front for the <see cref="SessionEnvelope"/> in which it enters the log. The command is encoded once, and is
/// never copied on its way there.
/// </summary>
internal readonly struct CommandBuffer
{
    /// <summary>Creates a buffer for a command of the given length. Write the command to <see cref="Span"/>.</summary>
    public CommandBuffer(int length) => Payload = GC.AllocateUninitializedArray<byte>(checked(SessionEnvelope.HeaderSize + length));

    /// <param name="payload">The <see cref="Payload"/> of another buffer, which this buffer replaces.</param>
    public CommandBuffer(ReadOnlyMemory<byte> payload)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(payload.Length, SessionEnvelope.HeaderSize);
        Payload = payload;
    }

    /// <summary>Gets the space for the envelope, followed by the command.</summary>
    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>Gets the length of the command, in bytes.</summary>
    public int Length => Payload.Length - SessionEnvelope.HeaderSize;

    /// <summary>Gets the bytes of the command.</summary>
    public Span<byte> Span => MemoryMarshal.AsMemory(Payload).Span[SessionEnvelope.HeaderSize..];

    /// <summary>Copies a command into a new buffer.</summary>
    public static CommandBuffer Copy(ReadOnlySpan<byte> command)
    {
        var buffer = new CommandBuffer(command.Length);
        command.CopyTo(buffer.Span);
        return buffer;
    }

    /// <summary>Writes the envelope into the space in front of the command. A buffer that has been passed to a log must not be filled again.</summary>
    /// <returns>The payload of a log entry.</returns>
    internal ReadOnlyMemory<byte> Fill(ulong sessionId, ulong sequence, ulong acknowledgedBelow)
    {
        SessionEnvelope.WriteHeader(MemoryMarshal.AsMemory(Payload).Span, sessionId, sequence, acknowledgedBelow);
        return Payload;
    }
}
