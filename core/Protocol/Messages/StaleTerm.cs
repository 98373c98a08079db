using System.ComponentModel;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>"Your term is behind mine": the answer to a leader's message of an older term, so that it steps down.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct StaleTerm(long Term) : IPeerMessage<StaleTerm>
{
    public static MessageKind Kind => MessageKind.StaleTerm;

    public TermRule SentIn => TermRule.From(Term);

    public static StaleTerm Read(ref BodyReader body) => new(body.Term());

    public void Write(ref BodyWriter body) => body.Int64(Term);

    public string Describe() => $"term {Term}";
}
