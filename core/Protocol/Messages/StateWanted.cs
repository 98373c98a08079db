using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>From a member whose pages are damaged to its leader, once in an election timeout: it needs a snapshot, though its log is whole (K6). From feature level 0.3.</summary>
/// <param name="Term">The member's term.</param>
internal readonly record struct StateWanted(long Term) : IPeerMessage<StateWanted>
{
    public static MessageKind Kind => MessageKind.StateWanted;

    public TermRule SentIn => TermRule.From(Term);

    public static StateWanted Read(ref BodyReader body) => new(body.Term());

    public void Write(ref BodyWriter body) => body.Int64(Term);

    public string Describe() => $"term {Term}";
}
