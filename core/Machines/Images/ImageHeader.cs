using DEngine.Core.StateMachine.Durable;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>The information that a replica needs, in addition to the pieces of its state, to continue from a log entry.</summary>
/// <param name="Index">The last entry whose effect is in the state.</param>
/// <param name="Replies">The hash chain over the replica's replies up to that entry.</param>
/// <param name="StateDigest">The <see cref="IStateMachine.StateDigest"/> of the state, or null if it is not known.</param>
/// <param name="IsInitial">Whether this is the state before the first command, which has no pieces.</param>
internal readonly record struct ImageHeader(long Index, ulong Replies = 0, ulong? StateDigest = null, bool IsInitial = false)
{
    private const byte InitialFlag = 1, ProvisionalFlag = 2;

    /// <summary>Whether the replica was <see cref="Replica.IsProvisional"/>. It is false below feature level 0.9.</summary>
    public bool IsProvisional { get; init; }

    /// <summary>The directory that has the state, or null if pieces follow. <see cref="SetPieces"/> stores it after the other fields.</summary>
    public StateReference? Files { get; init; }

    public static ImageHeader Read(BinaryReader reader)
    {
        var header = new ImageHeader(reader.ReadInt64(), reader.ReadUInt64(), reader.ReadBoolean() ? reader.ReadUInt64() : null);
        byte flags = reader.ReadByte();
        return header with { IsInitial = (flags & InitialFlag) != 0, IsProvisional = (flags & ProvisionalFlag) != 0 };
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(Index);
        writer.Write(Replies);
        writer.Write(StateDigest is not null);
        if (StateDigest is { } digest) writer.Write(digest);
        writer.Write((byte)((IsInitial ? InitialFlag : 0) | (IsProvisional ? ProvisionalFlag : 0)));
    }

    /// <exception cref="InvalidDataException">The state that was read is not the one that was written.</exception>
    public void Verify(IStateRestore restore)
    {
        if (StateDigest is { } written && written != restore.StateDigest)
            throw new InvalidDataException($"The state was saved with the digest {written:x16}, and comes back with {restore.StateDigest:x16}.");
    }
}
