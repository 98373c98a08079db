using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Asks whether a campaign would succeed, before any term is raised for it (thesis §9.6).</summary>
/// <param name="Term">The term the sender would campaign in: its own plus one.</param>
/// <param name="LastLog">Position of the sender's last entry.</param>
/// <param name="Candidate">The identity of the sender's data directory.</param>
/// <param name="Voter">The directory identity that the sender has on record for the receiver, or None if it is unknown.</param>
internal readonly record struct PreVoteRequest(long Term, LogPosition LastLog, NodeIdentity Candidate = default, NodeIdentity Voter = default)
    : IPeerMessage<PreVoteRequest>
{
    public static MessageKind Kind => MessageKind.PreVoteRequest;

    public TermRule SentIn => TermRule.From(Term - 1);

    public static PreVoteRequest Read(ref BodyReader body)
    {
        var message = new PreVoteRequest(body.Term(), body.Position(), body.Identity(), body.Identity());
        body.Require(message.LastLog.Term <= message.Term);
        return message;
    }

    public void Write(ref BodyWriter body) => body.Int64(Term).Position(LastLog).Identity(Candidate).Identity(Voter);

    public string Describe() => $"term {Term}, last {LastLog}";
}

/// <summary>The response to a <see cref="PreVoteRequest"/>.</summary>
/// <param name="Term">
/// If the pre-vote is granted, the term of the request, so that the candidate can match the response to it (BUGS P1). If it is rejected, the responder's own
/// term, so that a lagging node catches up.
/// </param>
/// <param name="Granted">Whether the responder would vote.</param>
/// <param name="Candidate">The directory identity from the request. It is echoed because a duplicate response may arrive very late.</param>
internal readonly record struct PreVoteResponse(long Term, bool Granted, NodeIdentity Candidate = default) : IPeerMessage<PreVoteResponse>
{
    public static MessageKind Kind => MessageKind.PreVoteResponse;

    public TermRule SentIn => TermRule.Any;

    internal VoterClocks Clocks { get; init; }

    public static PreVoteResponse Read(ref BodyReader body) => new(body.Term(min: 0), body.Boolean(), body.Identity()) { Clocks = VoterClocks.Read(ref body) };

    public void Write(ref BodyWriter body)
    {
        body.Int64(Term).Boolean(Granted).Identity(Candidate);
        Clocks.Write(ref body);
    }

    public string Describe() => $"term {Term}, {(Granted ? "granted" : "refused")}";
}
