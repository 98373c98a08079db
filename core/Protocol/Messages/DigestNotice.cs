using System.ComponentModel;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>From a leader, now and then: what has been applied up to an index comes to this digest (S2). Answered by <see cref="DigestReport"/>.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Index">Index of an entry that the leader has applied; 1 and up.</param>
/// <param name="Digest">The leader's own, see <c>Applier.Digest</c>.</param>
/// <param name="ByMajority">A majority of the voters has this digest, the leader among them: a node with another one is wrong.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct DigestNotice(long Term, long Index, ulong Digest, bool ByMajority) : IPeerMessage<DigestNotice>
{
    public static MessageKind Kind => MessageKind.DigestNotice;

    public TermRule SentIn => TermRule.From(Term);

    public static DigestNotice Read(ref BodyReader body) => new(body.Term(), body.Int64(min: 1), body.UInt64(), body.Boolean());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(Index).UInt64(Digest).Boolean(ByMajority);

    public string Describe() => $"term {Term}, {(ByMajority ? "a majority has " : "")}{Digest >> 32:x8} at {Index}";
}

/// <summary>What a follower's own digest is at the index of a <see cref="DigestNotice"/>, once it has applied that far.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Index">Of the notice.</param>
/// <param name="Digest">The follower's own.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct DigestReport(long Term, long Index, ulong Digest) : IPeerMessage<DigestReport>
{
    public static MessageKind Kind => MessageKind.DigestReport;

    public TermRule SentIn => TermRule.From(Term);

    public static DigestReport Read(ref BodyReader body) => new(body.Term(), body.Int64(min: 1), body.UInt64());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(Index).UInt64(Digest);

    public string Describe() => $"term {Term}, {Digest >> 32:x8} at {Index}";
}
