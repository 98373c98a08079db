using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent by the leader to the target of a leadership transfer, to make it campaign immediately (thesis §3.10). The receiver acts on it only in the same term.
/// </summary>
internal readonly record struct TimeoutNow(long Term) : IPeerMessage<TimeoutNow>
{
    public static MessageKind Kind => MessageKind.TimeoutNow;

    public TermRule SentIn => TermRule.From(Term);

    public static TimeoutNow Read(ref BodyReader body) => new(body.Term());

    public void Write(ref BodyWriter body) => body.Int64(Term);

    public string Describe() => $"term {Term}";
}
