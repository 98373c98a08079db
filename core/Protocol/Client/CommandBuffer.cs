using System.ComponentModel;
using System.Runtime.InteropServices;

namespace DEngine.Protocol.Client;

/// <summary>
/// A command for the state machine, with room in front for the <see cref="SessionEnvelope"/> that it enters the log in: encoded once, never copied on the way.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly struct CommandBuffer
{
    /// <summary>A buffer for a command of so many bytes, which are to be written to <see cref="Span"/>.</summary>
    public CommandBuffer(int length) => Payload = GC.AllocateUninitializedArray<byte>(checked(SessionEnvelope.HeaderSize + length));

    /// <param name="payload">The <see cref="Payload"/> of another buffer, whose place this one takes.</param>
    public CommandBuffer(ReadOnlyMemory<byte> payload)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(payload.Length, SessionEnvelope.HeaderSize);
        Payload = payload;
    }

    /// <summary>The room in front, and the command.</summary>
    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>Bytes of the command.</summary>
    public int Length => Payload.Length - SessionEnvelope.HeaderSize;

    /// <summary>The command.</summary>
    public Span<byte> Span => MemoryMarshal.AsMemory(Payload).Span[SessionEnvelope.HeaderSize..];

    /// <summary>A copy of a command, in a buffer of its own.</summary>
    public static CommandBuffer Copy(ReadOnlySpan<byte> command)
    {
        var buffer = new CommandBuffer(command.Length);
        command.CopyTo(buffer.Span);
        return buffer;
    }

    /// <summary>Fills the room in front. What has been handed to a log once must not be filled again.</summary>
    /// <returns>The payload of a log entry.</returns>
    internal ReadOnlyMemory<byte> Fill(ulong sessionId, ulong sequence, ulong acknowledgedBelow)
    {
        SessionEnvelope.WriteHeader(MemoryMarshal.AsMemory(Payload).Span, sessionId, sequence, acknowledgedBelow);
        return Payload;
    }
}
