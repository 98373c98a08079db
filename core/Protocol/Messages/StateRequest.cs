using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by a node whose state machine has halted, to ask a peer for a part of its state. Used from feature level 0.2 on. It belongs to no term, because the
/// state is committed.
/// </summary>
/// <param name="Name">The name of the state machine.</param>
/// <param name="MinIndex">The state must be as of this entry or a later one.</param>
/// <param name="Index">
/// The index of the state that the earlier parts came from, or 0 if none has been received. A peer that no longer has that state starts over with another one.
/// </param>
/// <param name="Piece">The number of the requested snapshot piece.</param>
/// <param name="Offset">The offset in that piece to start from.</param>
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

/// <summary>The response to a <see cref="StateRequest"/>. The bytes are attached.</summary>
/// <param name="Name">The name of the state machine.</param>
/// <param name="Last">The last entry that the state includes, or the log's origin if the peer is still serializing the state.</param>
/// <param name="Replies">The chained hash of the state machine's replies up to that entry.</param>
/// <param name="StateDigest">The state machine's own digest at that entry.</param>
/// <param name="Pieces">The number of pieces in the state.</param>
/// <param name="Piece">The piece that the attached bytes belong to.</param>
/// <param name="Offset">The offset of the bytes in that piece.</param>
/// <param name="EndsPiece">Whether the bytes are the last ones of that piece.</param>
internal readonly record struct StateChunk(string Name, LogPosition Last, ulong Replies, ulong StateDigest, int Pieces, int Piece, int Offset, bool EndsPiece)
    : IPeerMessage<StateChunk>
{
    private const byte EndsPieceBit = 1, HasStampBit = 2;

    public static MessageKind Kind => MessageKind.StateChunk;

    public static int ExtraBytesMax => 2 + BodyReader.AddressBytesMax;

    /// <summary>
    /// The time and the history branch of the entry at <see cref="Last"/>, which distinguish it from an entry of another history at that position. Only
    /// binaries that support feature level 0.9 send and read them.
    /// </summary>
    public (TimeSpan Time, ulong Branch)? Stamp { get; init; }

    public TermRule SentIn => TermRule.Any;

    public static StateChunk Read(ref BodyReader body)
    {
        var message = new StateChunk(
            body.Address() ?? "", body.Position(), body.UInt64(), body.UInt64(), body.Int32(min: 0), body.Int32(min: 0), body.Int32(min: 0), EndsPiece: false);
        byte bits = body.Byte();
        body.Require(bits <= (EndsPieceBit | HasStampBit));
        message = message with { EndsPiece = (bits & EndsPieceBit) != 0, Stamp = (bits & HasStampBit) != 0 ? (body.Time(), body.UInt64()) : null };
        _ = body.Attachment();
        return message;
    }

    public void Write(ref BodyWriter body)
    {
        body.Address(Name).Position(Last).UInt64(Replies).UInt64(StateDigest).Int32(Pieces).Int32(Piece).Int32(Offset);
        body.Byte((byte)((EndsPiece ? EndsPieceBit : 0) | (Stamp is null ? 0 : HasStampBit)));
        if (Stamp is var (time, branch)) body.Time(time).UInt64(branch);
    }

    public string Describe() => $"{Name} as of {Last}, piece {Piece} of {Pieces} at {Offset}";
}
