using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>RequestVote (Raft §5.2).</summary>
/// <param name="Term">The candidate's term.</param>
/// <param name="LastLog">Position of the candidate's last entry that it holds durably.</param>
/// <param name="LeadershipTransfer">The leader itself asked for this campaign: it passes the guard of check-quorum and leases (thesis §4.2.3).</param>
/// <param name="Candidate">The candidate's directory.</param>
/// <param name="Voter">The directory that the candidate knows the receiver as; none: not known.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct VoteRequest(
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

/// <summary>Answer to <see cref="VoteRequest"/>; leaves the node only when the vote is durable.</summary>
/// <param name="Term">The voter's term.</param>
/// <param name="Granted">Whether the candidate has the vote.</param>
/// <param name="Candidate">The directory that had asked, echoed: a copy may be very late.</param>
/// <param name="Voter">The voter's directory.</param>
/// <param name="GivenUpTerm">
/// Null, or the voter has accepted a loss that no leader has entered into the log yet: the history branches off here. Committed entries of this term and before
/// may be given up that another node holds; 0: there are none.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct VoteResponse(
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
