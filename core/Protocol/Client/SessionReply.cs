using System.Buffers.Binary;
using DEngine.Protocol.Log;

namespace DEngine.Protocol.Client;

/// <summary>Reads the 8-byte replies that concern a session itself. The reply to an applied command comes from its state machine instead.</summary>
internal static class SessionReply
{
    /// <summary>Reads the session ID from the reply to an <see cref="EntryKind.RegisterSession"/> entry. Never throws.</summary>
    public static bool TryReadSessionId(ReadOnlySpan<byte> reply, out ulong sessionId)
    {
        sessionId = 0;
        return reply.Length == sizeof(ulong) && BinaryPrimitives.TryReadUInt64LittleEndian(reply, out sessionId) && sessionId != 0;
    }

    /// <summary>
    /// Reads the reply to a command whose session has expired. Every use of that session has a log index below <paramref name="index"/>. So if a command cannot
    /// have been proposed below that index, no copy of it has been applied. Never throws.
    /// </summary>
    public static bool TryReadLastUseBefore(ReadOnlySpan<byte> reply, out long index) =>
        BinaryPrimitives.TryReadInt64LittleEndian(reply, out index) && reply.Length == sizeof(long) && index >= 0;
}
