using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>The response to a message from a leader of an older term. It reports the newer term, so that the leader steps down.</summary>
internal readonly record struct StaleTerm(long Term) : IPeerMessage<StaleTerm>
{
    public static MessageKind Kind => MessageKind.StaleTerm;

    public TermRule SentIn => TermRule.From(Term);

    public static StaleTerm Read(ref BodyReader body) => new(body.Term());

    public void Write(ref BodyWriter body) => body.Int64(Term);

    public string Describe() => $"term {Term}";
}
