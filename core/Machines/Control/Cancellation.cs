using System.Collections.Immutable;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// An undecided request to stop a command of a database. The command is skipped only if every member has stopped it, because any replica that finishes it may
/// reply to its caller (U22). It is replicated state.
/// </summary>
/// <param name="Id">The index of the request's entry.</param>
/// <param name="Index">The index of the command's entry.</param>
/// <param name="Awaited">The members as of the request that have not voted to skip the command yet.</param>
internal sealed record Cancellation(long Id, long Index, ImmutableArray<NodeId> Awaited)
{
    public static Cancellation Read(BinaryReader reader) =>
        new(reader.ReadInt64(), reader.ReadInt64(), [.. reader.ReadList(() => new NodeId(reader.ReadUInt32()))]);

    public void Write(BinaryWriter writer)
    {
        writer.Write(Id);
        writer.Write(Index);
        writer.WriteList(Awaited, node => writer.Write(node.Value));
    }
}
