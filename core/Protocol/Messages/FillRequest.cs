using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by a node whose disk has lost part of its log, to ask a peer for the entries that precede an entry which the node still has. The request belongs to no
/// term. By the log matching property, the entries before a given index and term are the same on every node and at all times, so a delayed or duplicate
/// response is still valid.
/// </summary>
/// <param name="Anchor">The position of the entry that the node still has.</param>
/// <param name="From">The lowest index that is requested. It is at least 1, and at most the anchor's index.</param>
internal readonly record struct FillRequest(LogPosition Anchor, long From) : IPeerMessage<FillRequest>
{
    public static MessageKind Kind => MessageKind.FillRequest;

    public TermRule SentIn => TermRule.Any;

    public static FillRequest Read(ref BodyReader body)
    {
        var message = new FillRequest(body.Position(), body.Int64(min: 1));
        body.Require(message.Anchor.Index >= message.From);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Position(Anchor).Int64(From);

    public string Describe() => $"what is before {Anchor}, from {From}?";
}

/// <summary>
/// The response to a <see cref="FillRequest"/>. The entries that precede the anchor are attached, as many as fit and as far back as the sender has them.
/// </summary>
/// <param name="Anchor">The anchor from the request.</param>
/// <param name="Previous">The position just before the first attached entry. Its term is 0 if the sender does not know it.</param>
/// <param name="EntryCount">
/// The number of attached entries. They are all the entries between <paramref name="Previous"/> and <paramref name="Anchor"/>, excluding both.
/// </param>
internal readonly record struct FillAnswer(LogPosition Anchor, LogPosition Previous, int EntryCount) : IPeerMessage<FillAnswer>
{
    public static MessageKind Kind => MessageKind.FillAnswer;

    public TermRule SentIn => TermRule.Any;

    /// <summary>Whether the sender knows the position that precedes the first entry.</summary>
    public bool KnowsPrevious => Previous.Term > 0 || Previous.Index == 0;

    public static FillAnswer Read(ref BodyReader body)
    {
        var message = new FillAnswer(body.Position(), new LogPosition(body.Int64(min: 0), body.Int64(min: 0)), body.Int32(min: 0));
        (LogPosition anchor, LogPosition previous, int count) = message;
        body.Require(anchor.Index >= 1 && previous.Term <= anchor.Term && (previous.Term == 0 || previous.Index > 0));
        body.Require(anchor.Index - 1 - previous.Index == count);
        body.Entries(previous, count, termMax: anchor.Term);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Position(Anchor).Position(Previous).Entries(Previous, EntryCount);

    public string Describe() => $"before {Anchor}, after {Previous}, entries {EntryCount}";
}
