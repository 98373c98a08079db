using System.Buffers.Binary;
using System.ComponentModel;
using DEngine.Protocol.Log;

namespace DEngine.Protocol.Client;

/// <summary>What the log answers about a session itself, as 8 bytes; a reply to a command is its state machine's.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SessionReply
{
    /// <summary>Reads the reply to an <see cref="EntryKind.RegisterSession"/> entry. Total.</summary>
    public static bool TryReadSessionId(ReadOnlySpan<byte> reply, out ulong sessionId)
    {
        sessionId = 0;
        return reply.Length == sizeof(ulong) && BinaryPrimitives.TryReadUInt64LittleEndian(reply, out sessionId) && sessionId != 0;
    }

    /// <summary>
    /// Reads the reply to a command whose session is gone: every use of that session has an index below this one, so that a command which cannot have been
    /// proposed below it has been applied in no copy. Total.
    /// </summary>
    public static bool TryReadLastUseBefore(ReadOnlySpan<byte> reply, out long index) =>
        BinaryPrimitives.TryReadInt64LittleEndian(reply, out index) && reply.Length == sizeof(long) && index >= 0;
}
