using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;

namespace DEngine.Engine.Texts;

/// <summary>What the debug log says of an event; null: nothing.</summary>
internal static class DebugText
{
    public static string? Of(NodeEvent happened) => happened switch
    {
        RoleChange { To: Role.PreCandidate, Term: var term } => $"No leader was heard in time: asks for pre-votes for term {term + 1}",
        VoteAnswered { Refusal: null } vote => $"Grants {Asked(vote)}",
        VoteAnswered vote => $"Refuses {Asked(vote)}: {vote.Refusal}",
        SteppedDown { Reason: var reason } => $"Steps down: {reason}",
        AppendRetried retry => $"Node {retry.Peer.Value} lacks entry {retry.Refused}: append_entries goes back to entry {retry.Next}",
        CommandRefused refused => $"Refuses an attempt at a write ({refused.Status}); {refused.PendingWrites} writes of {refused.PendingBytes} bytes wait",
        OrderAnswered { Answer.Status: OrderStatus.Done, Order: var order } => $"Order {order}: done",
        OrderAnswered { Answer: var answer, Order: var order } => $"Order {order}: {OrderText.Of(order, answer)}",
        _ => null,
    };

    private static string Asked(VoteAnswered vote) => $"node {vote.Candidate.Value} a {(vote.IsPreVote ? "pre-vote" : "vote")} for term {vote.Term}";
}
