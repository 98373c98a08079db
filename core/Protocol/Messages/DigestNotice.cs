using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent periodically by the leader, to announce the digest of everything that it has applied up to an index (S2). The response is a <see cref="DigestReport"/>.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Index">The index of an entry that the leader has applied, at least 1.</param>
/// <param name="Digest">The leader's digest at that index. See <c>Applier.Digest</c>.</param>
/// <param name="ByMajority">Whether a majority of the voters, including the leader, has this digest. If so, a node with a different digest is wrong.</param>
internal readonly record struct DigestNotice(long Term, long Index, ulong Digest, bool ByMajority) : IPeerMessage<DigestNotice>
{
    public static MessageKind Kind => MessageKind.DigestNotice;

    public TermRule SentIn => TermRule.From(Term);

    public static DigestNotice Read(ref BodyReader body) => new(body.Term(), body.Int64(min: 1), body.UInt64(), body.Boolean());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(Index).UInt64(Digest).Boolean(ByMajority);

    public string Describe() => $"term {Term}, {(ByMajority ? "a majority has " : "")}{Digest >> 32:x8} at {Index}";
}

/// <summary>Reports a follower's digest at the index of a <see cref="DigestNotice"/>, once the follower has applied that index.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Index">The index from the notice.</param>
/// <param name="Digest">The follower's digest at that index.</param>
internal readonly record struct DigestReport(long Term, long Index, ulong Digest) : IPeerMessage<DigestReport>
{
    public static MessageKind Kind => MessageKind.DigestReport;

    public TermRule SentIn => TermRule.From(Term);

    public static DigestReport Read(ref BodyReader body) => new(body.Term(), body.Int64(min: 1), body.UInt64());

    public void Write(ref BodyWriter body) => body.Int64(Term).Int64(Index).UInt64(Digest);

    public string Describe() => $"term {Term}, {Digest >> 32:x8} at {Index}";
}
