using System.ComponentModel;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// A node whose disk has lost part of its log asks a peer for what comes before an entry that it still has. Of no term: what precedes an entry of a given index
/// and term is the same for ever and everywhere (log matching), so a late copy of the answer is as good as the answer.
/// </summary>
/// <param name="Anchor">The entry.</param>
/// <param name="From">Nothing before this index is wanted; 1 and up, at most the anchor's.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct FillRequest(LogPosition Anchor, long From) : IPeerMessage<FillRequest>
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

/// <summary>The entries that come before one, as many as fit, down to where the sender knows them. They are attached.</summary>
/// <param name="Anchor">As it was asked for.</param>
/// <param name="Previous">What precedes the first entry of the answer; its term is 0 when the sender does not know that.</param>
/// <param name="EntryCount">Entries in the message; with them it reaches from behind <paramref name="Previous"/> to before <paramref name="Anchor"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct FillAnswer(LogPosition Anchor, LogPosition Previous, int EntryCount) : IPeerMessage<FillAnswer>
{
    public static MessageKind Kind => MessageKind.FillAnswer;

    public TermRule SentIn => TermRule.Any;

    /// <summary>The sender knows what precedes the first entry.</summary>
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
