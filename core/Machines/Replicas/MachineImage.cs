using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>What a replica needs beside its state's pieces to go on from an entry.</summary>
/// <param name="Index">The last entry whose effect is in the state.</param>
/// <param name="Replies">The chain over its replies up to there.</param>
/// <param name="StateDigest">See <see cref="IStateMachine.StateDigest"/>; null: it is not known.</param>
/// <param name="IsInitial">There are no pieces: it is the state before the first command.</param>
internal readonly record struct ImageHeader(long Index, ulong Replies = 0, ulong? StateDigest = null, bool IsInitial = false)
{
    public static ImageHeader Read(BinaryReader reader) =>
        new(reader.ReadInt64(), reader.ReadUInt64(), reader.ReadBoolean() ? reader.ReadUInt64() : null, reader.ReadBoolean());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Index);
        writer.Write(Replies);
        writer.Write(StateDigest is not null);
        if (StateDigest is { } digest) writer.Write(digest);
        writer.Write(IsInitial);
    }

    /// <exception cref="InvalidDataException">The state that was read is not the one that was written.</exception>
    public void Verify(IStateRestore restore)
    {
        if (StateDigest is { } written && written != restore.StateDigest)
            throw new InvalidDataException($"The state was saved with the digest {written:x16}, and comes back with {restore.StateDigest:x16}.");
    }
}

/// <summary>A state machine's state as bytes, which a node can keep and pass on without the application's code. Never changed once it is whole.</summary>
internal sealed record MachineImage(ImageHeader Header, List<byte[]> Pieces)
{
    public long Index => Header.Index;

    public static MachineImage Initial(long index) => new(new ImageHeader(index, IsInitial: true), []);
}

/// <summary>The pieces of a <see cref="Named.StateMachineSet"/> in a snapshot, from feature level 0.2 on: see docs/internals/snapshot-format.md.</summary>
internal static class SetPieces
{
    /// <summary>Precedes the <see cref="MachineRegistry"/>, and so all named state machines.</summary>
    public static ReadOnlySpan<byte> Registry => [0xFF, 0xFF, 0xFF, 0xFF, 0, 128];

    /// <summary>Precedes steps that the state machine before has still to take.</summary>
    public static ReadOnlySpan<byte> Steps => [0xFF, 0xFF, 0xFF, 0xFF, 0, 129];

    /// <summary>A state machine's first piece.</summary>
    public static byte[] WriteHeader(byte[] prefix, ImageHeader header, bool hasSteps) => Fields.Write(prefix, writer =>
    {
        header.Write(writer);
        writer.Write(hasSteps);
    });

    public static (ImageHeader Header, bool HasSteps) ReadHeader(ReadOnlySpan<byte> bytes) =>
        Fields.Read(bytes, reader => (ImageHeader.Read(reader), reader.ReadBoolean()));
}
