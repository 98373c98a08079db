using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Sent to a node that does not count toward a quorum, to report which data directory the members have on record for it.</summary>
/// <param name="Term">The sender's term.</param>
/// <param name="Known">The directory identity that the members have on record for the receiver, or None if the receiver is not a member.</param>
/// <param name="Life">The latest incarnation of that directory that the sender knows of, or None if it knows of none.</param>
/// <param name="At">The last entry that the sender knows to be committed. The notice is accurate as of that entry.</param>
internal readonly record struct IdentityNotice(long Term, NodeIdentity Known, Incarnation Life, LogPosition At) : IPeerMessage<IdentityNotice>
{
    public static MessageKind Kind => MessageKind.IdentityNotice;

    public TermRule SentIn => TermRule.From(Term);

    public static IdentityNotice Read(ref BodyReader body) =>
        new(body.Term(min: 0), body.Identity(), body.Incarnation(), body.Position());

    public void Write(ref BodyWriter body) => body.Int64(Term).Identity(Known).Incarnation(Life).Position(At);

    public string Describe() => $"term {Term}, {(Known.IsNone ? "no member" : $"the member's directory is in life {Life.Starts}")}";
}
