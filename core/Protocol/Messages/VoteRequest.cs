using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>RequestVote (Raft §5.2).</summary>
/// <param name="Term">The candidate's term.</param>
/// <param name="LastLog">Position of the candidate's last entry that it holds durably.</param>
/// <param name="LeadershipTransfer">
/// Whether the leader itself requested this campaign. If so, the request bypasses the protection of check-quorum and leases (thesis §4.2.3).
/// </param>
/// <param name="Candidate">The identity of the candidate's data directory.</param>
/// <param name="Voter">The directory identity that the candidate has on record for the receiver, or None if it is unknown.</param>
internal readonly record struct VoteRequest(
    long Term, LogPosition LastLog, bool LeadershipTransfer, NodeIdentity Candidate = default, NodeIdentity Voter = default) : IPeerMessage<VoteRequest>
{
    public static MessageKind Kind => MessageKind.VoteRequest;

    public TermRule SentIn => TermRule.Only(Term);

    public static VoteRequest Read(ref BodyReader body)
    {
        var message = new VoteRequest(body.Term(), body.Position(), body.Boolean(), body.Identity(), body.Identity());
        body.Require(message.LastLog.Term <= message.Term);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).Position(LastLog).Boolean(LeadershipTransfer).Identity(Candidate).Identity(Voter);

    public string Describe() => $"term {Term}, last {LastLog}{(LeadershipTransfer ? ", transfer" : "")}";
}

/// <summary>The response to a <see cref="VoteRequest"/>. It is sent only after the vote is durable.</summary>
/// <param name="Term">The voter's term.</param>
/// <param name="Granted">Whether the candidate has the vote.</param>
/// <param name="Candidate">The directory identity from the request. It is echoed because a duplicate response may arrive very late.</param>
/// <param name="Voter">The identity of the voter's data directory.</param>
/// <param name="GivenUpTerm">
/// Null unless the voter has accepted a data loss that no leader has recorded in the log yet, in which case the lineage branches here. Committed entries of
/// this term or earlier that another node holds may be discarded. The value is 0 if there are no such entries.
/// </param>
internal readonly record struct VoteResponse(
    long Term, bool Granted, NodeIdentity Candidate = default, NodeIdentity Voter = default, long? GivenUpTerm = null)
    : IPeerMessage<VoteResponse>
{
    public static MessageKind Kind => MessageKind.VoteResponse;

    public TermRule SentIn => TermRule.Only(Term);

    internal VoterClocks Clocks { get; init; }

    public static VoteResponse Read(ref BodyReader body)
    {
        var message = new VoteResponse(body.Term(min: 0), body.Boolean(), body.Identity(), body.Identity());
        return message with { GivenUpTerm = body.Boolean() ? body.Term(min: 0) : null, Clocks = VoterClocks.Read(ref body) };
    }

    public void Write(ref BodyWriter body)
    {
        body.Int64(Term).Boolean(Granted).Identity(Candidate).Identity(Voter).Boolean(GivenUpTerm is not null);
        if (GivenUpTerm is { } givenUp) body.Int64(givenUp);
        Clocks.Write(ref body);
    }

    public string Describe() => $"term {Term}, {(Granted ? "granted" : "refused")}";
}
