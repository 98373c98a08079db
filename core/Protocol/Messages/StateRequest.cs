using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>A node whose state machine has halted asks a peer for a part of its state. From feature level 0.2 on; of no term, for it is committed state.</summary>
/// <param name="Name">Of the state machine.</param>
/// <param name="MinIndex">The state must be as of this entry or a later one.</param>
/// <param name="Index">The entry as of which the earlier parts were; 0: none has come. A peer that no longer has that state begins another.</param>
/// <param name="Piece">Which of its snapshot pieces.</param>
/// <param name="Offset">From where in that piece.</param>
internal readonly record struct StateRequest(string Name, long MinIndex, long Index, int Piece, int Offset) : IPeerMessage<StateRequest>
{
    public static MessageKind Kind => MessageKind.StateRequest;

    public static int ExtraBytesMax => 2 + BodyReader.AddressBytesMax;

    public TermRule SentIn => TermRule.Any;

    public static StateRequest Read(ref BodyReader body) =>
        new(body.Address() ?? "", body.Int64(min: 0), body.Int64(min: 0), body.Int32(min: 0), body.Int32(min: 0));

    public void Write(ref BodyWriter body) => body.Address(Name).Int64(MinIndex).Int64(Index).Int32(Piece).Int32(Offset);

    public string Describe() => $"{Name} from {MinIndex} on, piece {Piece} at {Offset}?";
}

/// <summary>The answer to a <see cref="StateRequest"/>. The bytes are attached.</summary>
/// <param name="Name">Of the state machine.</param>
/// <param name="Last">The entry as of which the state is; the origin: the peer is still writing it out.</param>
/// <param name="Replies">The chain over the state machine's replies up to there.</param>
/// <param name="StateDigest">The state machine's own digest there.</param>
/// <param name="Pieces">How many pieces the state has.</param>
/// <param name="Piece">Which of them the bytes belong to.</param>
/// <param name="Offset">Where in that piece.</param>
/// <param name="EndsPiece">They are its last.</param>
internal readonly record struct StateChunk(string Name, LogPosition Last, ulong Replies, ulong StateDigest, int Pieces, int Piece, int Offset, bool EndsPiece)
    : IPeerMessage<StateChunk>
{
    public static MessageKind Kind => MessageKind.StateChunk;

    public static int ExtraBytesMax => 2 + BodyReader.AddressBytesMax;

    public TermRule SentIn => TermRule.Any;

    public static StateChunk Read(ref BodyReader body)
    {
        var message = new StateChunk(
            body.Address() ?? "", body.Position(), body.UInt64(), body.UInt64(), body.Int32(min: 0), body.Int32(min: 0), body.Int32(min: 0), body.Boolean());
        _ = body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body) =>
        body.Address(Name).Position(Last).UInt64(Replies).UInt64(StateDigest).Int32(Pieces).Int32(Piece).Int32(Offset).Boolean(EndsPiece);

    public string Describe() => $"{Name} as of {Last}, piece {Piece} of {Pieces} at {Offset}";
}
