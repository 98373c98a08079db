using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>To a node whose word does not count: as which directory the members know it.</summary>
/// <param name="Term">The sender's.</param>
/// <param name="Known">The directory that they know the receiver by; none: the receiver is no member.</param>
/// <param name="Life">The newest life of that directory that the sender has heard of; none: of none.</param>
/// <param name="At">The last entry that the sender holds as committed: as of there it is so.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct IdentityNotice(long Term, NodeIdentity Known, Incarnation Life, LogPosition At) : IPeerMessage<IdentityNotice>
{
    public static MessageKind Kind => MessageKind.IdentityNotice;

    public TermRule SentIn => TermRule.From(Term);

    public static IdentityNotice Read(ref BodyReader body) =>
        new(body.Term(min: 0), body.Identity(), body.Incarnation(), body.Position());

    public void Write(ref BodyWriter body) => body.Int64(Term).Identity(Known).Incarnation(Life).Position(At);

    public string Describe() => $"term {Term}, {(Known.IsNone ? "no member" : $"the member's directory is in life {Life.Starts}")}";
}
