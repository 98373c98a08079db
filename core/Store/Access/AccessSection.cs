using System.Buffers;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Access;

/// <summary>The snapshot section that holds users, roles and the owners of sessions. It is omitted until the first user or role has been created.</summary>
internal static class AccessSection
{
    /// <summary>The size of the pieces in which the section is written to a snapshot. It is small enough that a flipped bit can be repaired.</summary>
    public const int PieceBytes = 1 << 10;

    public static ReadOnlyMemory<byte> Write(AccessState state, SessionTable sessions)
    {
        if (state.Revision == 0) return default;
        var bytes = new ArrayBufferWriter<byte>();
        bytes.Write(state.Bytes.Span);
        foreach (Session session in sessions.Owned()) new FieldWriter(bytes).Number((long)session.Id).Number(session.Owner);
        return bytes.WrittenMemory;
    }

    /// <summary>Reads the section, and also sets the owners of the sessions.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid section.</exception>
    public static AccessState Read(ReadOnlyMemory<byte> bytes, SessionTable sessions)
    {
        if (bytes.IsEmpty) return AccessState.Blank;
        var fields = new FieldReader(bytes);
        var state = AccessState.Read(fields);
        while (!fields.IsAtEnd)
        {
            Session? session = sessions.Find((ulong)fields.Number());
            fields.Require(session is not null);
            session?.Owner = fields.Number(min: 1);
        }

        return fields.IsValid ? state
            : throw new InvalidDataException("The snapshot's users and roles cannot be read: a different version of DEngine wrote it. Run that version.");
    }
}
