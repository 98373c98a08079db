using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Tells the leader that a member needs a snapshot because its pages are corrupted, although its log is intact (K6). The member sends it once per election
/// timeout. Used from feature level 0.3 on.
/// </summary>
/// <param name="Term">The member's term.</param>
internal readonly record struct StateWanted(long Term) : IPeerMessage<StateWanted>
{
    public static MessageKind Kind => MessageKind.StateWanted;

    public TermRule SentIn => TermRule.From(Term);

    public static StateWanted Read(ref BodyReader body) => new(body.Term());

    public void Write(ref BodyWriter body) => body.Int64(Term);

    public string Describe() => $"term {Term}";
}
